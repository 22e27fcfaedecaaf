using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Actors.Snapshots;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors.Snapshots;

/// <summary>Runs an MaintenanceActor in isolation on a simulated disk. Disk work completes immediately unless the test blocks it.</summary>
internal sealed class MaintenanceActorFixture
{
    private readonly ActorFixture _fixture;
    private readonly RecordedPeers _peers = new();
    private readonly DiskThread _thread = new();

    public MaintenanceActorFixture(long reserveBytes = 0, SimulatedDisk? disk = null)
    {
        Disk = disk ?? new(1);
        Disk.CreateDirectory(SnapshotFixture.Directory);
        Snapshots = new(Disk, SnapshotFixture.Directory, SnapshotFixture.ClusterId);
        _fixture = new(disk: _thread);
        var options = TestReplica.Options with { Log = new() { ReserveBytes = reserveBytes }, Limits = new() { TurnMessages = 1 } };
        Gauge = new(Disk, SnapshotFixture.Directory, reserveBytes, Context.Time);
        var node = TestReplica.Create(_peers, options, SnapshotFixture.Store(0), snapshots: Snapshots, logger: Log, gauge: Gauge);
        Context.Maintenance = Context.Start("snapshots", () => new MaintenanceActor(Context, node));
    }

    public static MemberId Second { get; } = new(2);

    public static MemberId Third { get; } = new(3);

    public static MemberId Fourth { get; } = new(4);

    public ActorHost Context => _fixture.Context;

    public RecordedPeers Peers => _peers;

    public RecordingLogger Log { get; } = new();

    public SimulatedDisk Disk { get; }

    public DiskSpaceAccount Gauge { get; }

    public SnapshotFiles Snapshots { get; }

    public IReadOnlyList<string> Files => [.. Disk.FilesUnder(SnapshotFixture.Directory).Select(file => Path.GetFileName(file.Path))];

    public IReadOnlyList<object> Election => _fixture.Election;

    public IReadOnlyList<object> Storage => _fixture.Storage;

    /// <summary>Returns the messages to other members since the last call.</summary>
    public (MemberId To, PeerMessage Message)[] TakeSent() => _peers.Take();

    /// <summary>Sends a message to the MaintenanceActor, and runs all work that follows.</summary>
    public void Tell(object message) => _fixture.Tell(Context.Maintenance, message);

    /// <summary>Returns the bytes of a snapshot and the offer that a leader in term 4 sends for it.</summary>
    public static (SnapshotOffer Offer, byte[] Bytes) CreateOfferedSnapshot()
    {
        var leader = new MaintenanceActorFixture();
        var snapshot = leader.StoreSnapshot();
        leader.Tell(new SendSnapshot(Second, 4, 9));
        leader.Advance(TimeSpan.FromSeconds(1));
        return (leader.TakeSent().Select(sent => sent.Message).OfType<SnapshotOffer>().First(), leader.Disk.Bytes(snapshot.Path));
    }

    public static SnapshotChunk Chunk(ulong transfer, long offset, byte[] bytes) =>
        new(transfer, offset, SnapshotChunks.ComputeCrc(offset, bytes), bytes);

    /// <summary>Writes a snapshot up to entry 9 directly to disk, bypassing the actor.</summary>
    public SnapshotFile StoreSnapshot() => SnapshotFixture.Take(Snapshots, SnapshotFixture.Head(9), SnapshotFixture.Store(9));

    public void Take(long index, int puts = 9) =>
        Tell(new TakeSnapshot(SnapshotFixture.Store(puts).Files.Capture(), SnapshotFixture.Metadata(index)));

    /// <summary>Blocks disk work until <see cref="ReleaseDisk"/> is called.</summary>
    public void HoldDisk() => _thread.IsHeld = true;

    public void ReleaseDisk()
    {
        _thread.Release();
        Tell(NodeTick.Instance);
    }

    public void Receive(MemberId from, SnapshotMessage message) => Tell(new FromPeer(from, message));

    public SnapshotProgress Ask(MemberId from, SnapshotMessage message)
    {
        Receive(from, message);
        var (to, answer) = TakeSent().ShouldHaveSingleItem();
        to.ShouldBe(from);
        return answer.ShouldBeOfType<SnapshotProgress>();
    }

    /// <summary>Advances the time in steps, with a tick after each one.</summary>
    public void Advance(TimeSpan time)
    {
        var step = TimeSpan.FromMilliseconds(50);
        for (var elapsed = TimeSpan.Zero; elapsed < time; elapsed += step)
        {
            _fixture.Advance(step);
            Tell(NodeTick.Instance);
        }
    }

    private sealed class DiskThread : IDiskThread
    {
        private Action? _pendingWork;

        public bool IsHeld { get; set; }

        public void Run(Action write, Action flush, Action done)
        {
            _pendingWork = write + flush + done;
            if (!IsHeld) Release();
        }

        public void Release()
        {
            IsHeld = false;
            var work = _pendingWork;
            _pendingWork = null;
            work?.Invoke();
        }
    }
}
