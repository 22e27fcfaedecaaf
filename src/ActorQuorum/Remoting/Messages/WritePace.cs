namespace ActorQuorum.Remoting.Messages;

/// <summary>The bytes a second that a member's index can take. A member with a backlog sends it to a leader of feature level 9.</summary>
/// <param name="WriteBytes">For commands that add keys or versions.</param>
/// <param name="DeleteBytes">For tombstones. Zero if the member has neither memory nor room for more.</param>
internal sealed record WritePace(long WriteBytes, long DeleteBytes) : PeerMessage
{
    public static WritePace Unlimited { get; } = new(long.MaxValue, long.MaxValue);

    public WritePace Limit(WritePace other) => new(Math.Min(WriteBytes, other.WriteBytes), Math.Min(DeleteBytes, other.DeleteBytes));
}
