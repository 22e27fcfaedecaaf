using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Locks;

/// <summary>Options for <see cref="QuorumLocks"/>.</summary>
public sealed record QuorumLockOptions
{
    private const int MaxHolderLength = 256;

    private static readonly string s_defaultHolder = $"{Environment.MachineName}, process {Environment.ProcessId}";

    /// <summary>
    /// The TTL of the locks' lease, which is how long locks remain held after their process crashes or loses its connection to the cluster.
    /// The default is 10 seconds. The value must be between 2 seconds and 1 day.
    /// </summary>
    public TimeSpan TimeToLive
    {
        get => CliOverrides?.TimeToLive ?? field;
        init => field = value >= RenewedLease.MinTimeToLive && value <= RenewedLease.MaxTimeToLive
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "The TTL of locks must be between 2 seconds and 1 day.");
    } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The holder name shown on the node's web page and by the <c>aq lock</c> command, up to 256 characters long. The default is the
    /// machine name and the process ID.
    /// </summary>
    public string Holder
    {
        get;
        init => field = value.Length <= MaxHolderLength
            ? value
            : throw new ArgumentException(
                $"The holder name is limited to {MaxHolderLength} characters, but this one has {value.Length}.", nameof(value));
    } = s_defaultHolder;

    /// <summary>
    /// How long a work item may wait for the thread pool, whether that is busy or blocked, before locks are no longer renewed. They then
    /// expire with their <see cref="TimeToLive"/>, so that a process that can work acquires them.
    /// The default is 45 seconds. The value must be between zero and 1 day. With zero, only the thread pool renews the locks.
    /// </summary>
    public TimeSpan MaxStall
    {
        get;
        init => field = value >= TimeSpan.Zero && value <= RenewedLease.MaxTimeToLive
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "MaxStall must be between zero and 1 day.");
    } = RenewedLease.DefaultMaxStall;

    /// <summary>
    /// The TTL and key value that the <c>aq</c> command line passes. They override <see cref="TimeToLive"/> and <see cref="Holder"/>
    /// without their limits, and make the first lock key NAME/LEASE, as scripts expect.
    /// </summary>
    internal (TimeSpan TimeToLive, string? Value)? CliOverrides { get; init; }

    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>In a simulation, returns options with the simulated clock and process name. Otherwise returns this instance.</summary>
    internal QuorumLockOptions ForCurrentProcess() => Scheduler.ProcessName is { } name
        ? this with { Time = Scheduler.Time, Holder = Holder == s_defaultHolder ? name : Holder }
        : this;
}
