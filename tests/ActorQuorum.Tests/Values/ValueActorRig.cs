using ActorQuorum.Actors;
using ActorQuorum.Actors.Upkeep;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.ActorSystems;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Durability;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Values;

/// <summary>Runs an UpkeepActor on the store of a <see cref="ValueRig"/>, in virtual time. The node has one other member.</summary>
internal sealed class ValueActorRig
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(50);

    private readonly ActorRig _actors = new();
    private readonly ValueRig _rig;
    private readonly Replica _node;

    public ValueActorRig(ValueRig rig, StorageOptions? options = null, CheckTimes? checks = null)
    {
        _rig = rig;
        var all = TestReplica.Options with { Log = options ?? new() };
        _node = TestReplica.Create(new CurrentPeers(Peers), all, rig.Store, snapshots: rig.Snapshots, logger: Log);
        _node.Storage.Checks = checks ?? _node.Storage.Checks;
        _actors.Context.Upkeep = _actors.Context.Start("snapshots", () => new UpkeepActor(_actors.Context, _node));
    }

    public static MemberId Other { get; } = new(2);

    public DateTimeOffset Now => _actors.Context.Time.GetUtcNow();

    public RecordedPeers Peers { get; } = new();

    public RecordingLogger Log { get; } = new();

    public bool WantsSnapshot => _actors.Storage.Contains(ValuesMoved.Instance);

    public void AppendUnappliedEntry() => _node.View.Core = _node.View.Core with { LastIndex = _rig.Index + 1 };

    public void Receive(PeerMessage message)
    {
        _actors.Tell(_actors.Context.Upkeep, new FromPeer(Other, message));
        Run(s_tick);
    }

    public void TakeSnapshot()
    {
        Run(TimeSpan.Zero);
        _actors.Storage.Clear();
        _actors.Tell(_actors.Context.Upkeep, new TakeSnapshot(_rig.Store.Files.Capture(), SnapshotRig.Metadata(_rig.Index)));
        Run(TimeSpan.FromSeconds(1));
        _actors.Storage.OfType<SnapshotEnded>().ShouldHaveSingleItem();
    }

    /// <summary>Publishes the state, and lets time pass.</summary>
    public void Run(TimeSpan time)
    {
        _node.View.State = _rig.Store.Publish(_rig.Index, appliedTerm: 3);
        for (var elapsed = TimeSpan.Zero; elapsed < time; elapsed += s_tick)
        {
            _actors.Tell(_actors.Context.Upkeep, NodeTick.Instance);
            _actors.Advance(s_tick);
        }
    }

    private sealed class CurrentPeers(RecordedPeers peers) : IPeers
    {
        public bool IsReceivingSlowly => peers.IsReceivingSlowly;

        public int? GetSupportedLevel(MemberId member) => peers.IsUp ? FeatureLevel.Current : null;

        public bool Send(RaftMessage message) => peers.Send(message);

        public bool Send(MemberId to, PeerMessage message) => peers.Send(to, message);

        public void Connect(MemberId member, PeerAddress address) => peers.Connect(member, address);

        public void Disconnect(MemberId member) => peers.Disconnect(member);

        public PeerConnection GetConnectionStatus(MemberId member) => peers.GetConnectionStatus(member);
    }
}
