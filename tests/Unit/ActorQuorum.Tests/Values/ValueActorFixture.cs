using ActorQuorum.Actors;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Sockets;
using ActorQuorum.Replicas;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Values;

/// <summary>
/// Runs an MaintenanceActor on the store of a <see cref="ValueFixture"/>, in virtual time. The node has one other member.
/// </summary>
internal sealed class ValueActorFixture
{
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(50);

    private readonly ActorFixture _actors = new();
    private readonly ValueFixture _fixture;
    private readonly Replica _node;

    public ValueActorFixture(ValueFixture fixture, StorageOptions? options = null, CheckTimes? checks = null)
    {
        _fixture = fixture;
        var all = TestReplica.Options with { Log = options ?? new() };
        _node = TestReplica.Create(new CurrentPeers(Peers), all, fixture.Store, snapshots: fixture.Snapshots, logger: Log);
        _node.Storage.Checks = checks ?? _node.Storage.Checks;
        _actors.Context.Maintenance = _actors.Context.Start("snapshots", () => new MaintenanceActor(_actors.Context, _node));
    }

    public static MemberId Other { get; } = new(2);

    public DateTimeOffset Now => _actors.Context.Time.GetUtcNow();

    public RecordedPeers Peers { get; } = new();

    public RecordingLogger Log { get; } = new();

    public bool WantsSnapshot => _actors.Storage.Contains(new ValuesMoved());

    public void AppendUnappliedEntry() => _node.ElectionStatus.Core = _node.View.Core with { LastIndex = _fixture.Index + 1 };

    public void Receive(PeerMessage message)
    {
        _actors.Tell(_actors.Context.Maintenance, new FromPeer(Other, message));
        Run(s_tick);
    }

    public void TakeSnapshot()
    {
        Run(TimeSpan.Zero);
        _actors.Storage.Clear();
        _actors.Tell(
            _actors.Context.Maintenance, new TakeSnapshot(_fixture.Store.Files.Capture(), SnapshotFixture.Metadata(_fixture.Index)));
        Run(TimeSpan.FromSeconds(1));
        _actors.Storage.OfType<SnapshotEnded>().ShouldHaveSingleItem();
    }

    /// <summary>Publishes the state, and lets time pass.</summary>
    public void Run(TimeSpan time)
    {
        _node.StorageStatus.State = _fixture.Store.Publish(_fixture.Index, appliedTerm: 3);
        for (var elapsed = TimeSpan.Zero; elapsed < time; elapsed += s_tick)
        {
            _actors.Tell(_actors.Context.Maintenance, NodeTick.Instance);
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
