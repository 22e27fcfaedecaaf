using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Journals;

/// <summary>A fake cluster at the current feature level, with its store on the TestKit's simulated disk and a stopped clock.</summary>
internal sealed class DiskJournalCluster : FakeJournalCluster
{
    public DiskJournalCluster(ulong clusterId = 1)
        : base(clusterId) => Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public ValueFixture Disk { get; } = IndexFixture.Create();

    /// <summary>The commands that were passed to <see cref="Apply"/>.</summary>
    public List<ReadOnlyMemory<byte>> Log { get; } = [];

    public override KeyValueStore State => Disk.Store;

    public static FakeJournalClusters CreateClusters() => new(id => new DiskJournalCluster(id), FeatureLevel.Current);

    public override CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        Log.Add(command);
        return Disk.Apply(command)!;
    }

    protected override Func<ulong, FakeJournalCluster> Capture()
    {
        var (snapshot, now) = (StateStream.Of(State).Bytes, Now);
        return id =>
        {
            var copy = new DiskJournalCluster(id) { Now = now };
            copy.Disk.Import(new StateStream(snapshot));
            return copy;
        };
    }
}
