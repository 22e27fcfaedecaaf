using ActorQuorum.AkkaHosting.Gates;
using ActorQuorum.AkkaHosting.Nodes;
using ActorQuorum.Scheduling;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>
/// The <see cref="MessageGate"/> of a <see cref="QuorumSingleton"/>. It implements a leader lease: the gate is open only while no other
/// node can have started the singleton.
/// </summary>
/// <remarks>
/// The node's role is not enough, because it is out of date after a process pause. Instead, the gate relies on two facts. A linearizable
/// read proves that no other leader was elected before the read was sent, and a new leader waits for
/// <see cref="ISingletonNode.SuccessorWorkDelay"/> before it starts its singletons. Each successful read therefore keeps the gate open for
/// most of that delay.
/// </remarks>
internal sealed class LeadershipGate(ISingletonNode node, long term, Bytes key, TimeProvider time) : MessageGate
{
    // Another node's clock may run faster than the local clock, so the gate closes slightly early.
    private const double OpenFraction = 0.9;
    private const int ConfirmationsPerDelay = 4;

    private static readonly TimeSpan s_soleMemberPause = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly HashSet<GatedQueue> _waiting = [];
    private long _openUntil = long.MinValue;

    // In a single-member cluster, SuccessorWorkDelay is zero and the gate has no time limit (long.MaxValue). Adding a second member makes
    // the delay positive, which closes the gate until the next confirmation.
    public override bool IsOpen
    {
        get
        {
            var until = Volatile.Read(ref _openUntil);
            return until == long.MaxValue ? node.SuccessorWorkDelay == TimeSpan.Zero : time.GetTimestamp() < until;
        }
    }

    public override void WakeWhenOpen(GatedQueue queue)
    {
        lock (_lock) _waiting.Add(queue);
    }

    /// <summary>Confirms the leadership with one linearizable read, and extends the time for which the gate is open.</summary>
    /// <returns>Whether the gate is open.</returns>
    public async Task<bool> ConfirmAsync(CancellationToken cancellationToken)
    {
        var sentAt = time.GetTimestamp();
        var delay = node.SuccessorWorkDelay;
        try
        {
            if (delay > TimeSpan.Zero) await node.Store.GetAsync(key, Consistency.Linearizable, cancellationToken).AnyContext();
        }
        catch (QuorumException)
        {
            return IsOpen;
        }

        // Check the role too, because the read also succeeds on a former leader, which forwards it to its successor.
        if (node.Status is { Role: Role.Leader } status && status.Term == term)
            OpenUntil(delay > TimeSpan.Zero ? sentAt + (long)(delay.TotalSeconds * OpenFraction * time.TimestampFrequency) : long.MaxValue);
        return IsOpen;
    }

    /// <summary>Confirms the leadership regularly, until the token is cancelled.</summary>
    public async Task KeepOpenAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var delay = node.SuccessorWorkDelay;
            var pause = delay > TimeSpan.Zero ? delay / ConfirmationsPerDelay : s_soleMemberPause;

            // Timers round down to whole milliseconds, and a pause of zero would spin.
            await Task.Delay(pause + TimeSpan.FromMilliseconds(1), time, cancellationToken).AnyContext();
            await ConfirmAsync(cancellationToken).AnyContext();
        }
    }

    private void OpenUntil(long timestamp)
    {
        GatedQueue[] waiting;
        lock (_lock)
        {
            Volatile.Write(ref _openUntil, timestamp);
            waiting = [.. _waiting];
            _waiting.Clear();
        }

        foreach (var queue in waiting) queue.Wake();
    }
}
