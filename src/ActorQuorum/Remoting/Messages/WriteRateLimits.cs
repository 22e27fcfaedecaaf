namespace ActorQuorum.Remoting.Messages;

/// <summary>
/// The write rates, in bytes per second, that a member's key index can sustain. A member whose index maintenance is behind sends this to
/// the leader, which throttles writes accordingly (from feature level 9).
/// </summary>
/// <param name="WriteBytes">The rate for commands that add keys or versions.</param>
/// <param name="DeleteBytes">The rate for tombstones. Zero if the member has neither memory nor disk space for more.</param>
internal sealed record WriteRateLimits(long WriteBytes, long DeleteBytes) : PeerMessage
{
    public static WriteRateLimits Unlimited { get; } = new(long.MaxValue, long.MaxValue);

    /// <summary>Returns the lower of each pair of rates.</summary>
    public WriteRateLimits Min(WriteRateLimits other) =>
        new(Math.Min(WriteBytes, other.WriteBytes), Math.Min(DeleteBytes, other.DeleteBytes));
}
