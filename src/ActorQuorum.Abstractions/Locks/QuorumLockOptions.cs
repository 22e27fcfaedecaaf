using ActorQuorum.Scheduling;

namespace ActorQuorum.Locks;

/// <summary>Options for <see cref="QuorumLocks"/>.</summary>
public sealed record QuorumLockOptions
{
    private const int MaxHolderLength = 256;

    private static readonly TimeSpan s_minTimeToLive = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_maxTimeToLive = TimeSpan.FromDays(1);
    private static readonly string s_defaultHolder = $"{Environment.MachineName}, process {Environment.ProcessId}";

    /// <summary>
    /// How long locks remain held after their process crashes or loses its connection to the cluster. The default is 10 seconds.
    /// The value must be between 2 seconds and 1 day.
    /// </summary>
    public TimeSpan TimeToLive
    {
        get;
        init => field = value >= s_minTimeToLive && value <= s_maxTimeToLive
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "The time to live of locks must be between 2 seconds and 1 day.");
    } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The holder name shown on the web page and by <c>aq lock</c>, up to 256 characters long. The default is the machine name and
    /// the process id.
    /// </summary>
    public string Holder
    {
        get;
        init => field = value.Length <= MaxHolderLength
            ? value
            : throw new ArgumentException(
                $"The holder name is limited to {MaxHolderLength} characters, but this one has {value.Length}.", nameof(value));
    } = s_defaultHolder;

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>In a simulated process, replaces the defaults that describe the real one.</summary>
    internal QuorumLockOptions ForCurrentProcess() => Scheduler.ProcessName is { } name
        ? this with { Time = Scheduler.Time, Holder = Holder == s_defaultHolder ? name : Holder }
        : this;
}
