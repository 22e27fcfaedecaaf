using ActorQuorum.Files;
using Akka.Actor;

namespace ActorQuorum.Actors.Startup;

/// <summary>Gives a node's five actors access to each other and to the clock.</summary>
internal sealed class NodeContext(ActorEnvironment environment, Func<DiskSpace> measureDisk)
{
    private const long Marked = long.MaxValue;
    private static readonly TimeSpan s_idleBeforeMark = TimeSpan.FromSeconds(1);
    private bool _areSnapshotsBusy;
    private readonly long _started = environment.Time.GetTimestamp();
    private long _unmarkedSince;

    public ActorEnvironment Environment => environment;

    public IActorRef Node { get; set; } = ActorRefs.Nobody;

    public IActorRef Clock { get; set; } = ActorRefs.Nobody;

    public IActorRef Election { get; set; } = ActorRefs.Nobody;

    public IActorRef Storage { get; set; } = ActorRefs.Nobody;

    public IActorRef Snapshots { get; set; } = ActorRefs.Nobody;

    /// <summary>Whether the SnapshotActor has work in progress and therefore needs ticks.</summary>
    public bool AreSnapshotsBusy
    {
        get => Volatile.Read(ref _areSnapshotsBusy);
        set => Volatile.Write(ref _areSnapshotsBusy, value);
    }

    /// <summary>
    /// When the last log batch was written. Null if a flush mark (see <c>MarkLog</c>) was written after it.
    /// </summary>
    public TimeSpan? UnmarkedSince
    {
        get => Volatile.Read(ref _unmarkedSince) is var ticks and not Marked ? new(ticks) : null;
        set => Volatile.Write(ref _unmarkedSince, value?.Ticks ?? Marked);
    }

    public bool IsMarkDue => Now - UnmarkedSince >= s_idleBeforeMark;

    /// <summary>Whether the NodeActor is notified of heartbeat replies, which prompt it to poll members for their processors.</summary>
    public bool WatchesHeartbeats { get; init; }

    /// <summary>Monotonic time since the node started.</summary>
    public TimeSpan Now => environment.Time.GetElapsedTime(_started);

    /// <summary>The approximate size of each actor's mailbox.</summary>
    public IEnumerable<(string Actor, int Waiting)> Mailboxes =>
        new[] { Node, Clock, Election, Storage, Snapshots }
            .OfType<ActorRefWithCell>()
            .Select(actor => (actor.Path.Name, actor.Underlying.NumberOfMessages));

    /// <summary>Reports whether the free disk space has fallen below <c>storage.reserve</c>.</summary>
    public DiskSpace MeasureDisk() => measureDisk();
}
