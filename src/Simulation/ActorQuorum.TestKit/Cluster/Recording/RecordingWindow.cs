namespace ActorQuorum.TestKit.Cluster.Recording;

/// <summary>
/// The part of a run to record, in virtual time. If <c>From</c> is null, the window covers the end of a failed run or the
/// beginning of a successful run.
/// </summary>
internal sealed record RecordingWindow(TimeSpan? From, TimeSpan Length)
{
    public static TimeSpan DefaultLength { get; } = TimeSpan.FromSeconds(5);

    public static TimeSpan MaxLength { get; } = TimeSpan.FromSeconds(30);

    public static RecordingWindow Default { get; } = new(null, DefaultLength);
}
