using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Proofs.JournalOperators;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>Actors with snapshots on <see cref="FakeJournalClusters"/>. A state is the list of its events, which are numbers.</summary>
public abstract class ActorsFixture
{
    private ulong _restores = 100;

    private protected static string Id => FakeJournalClusters.LateId;

    private protected FakeJournalClusters Rig { get; } = DiskJournalCluster.CreateClusters();

    private protected PersistenceKeys[] Keys { get; set; } = [TestEvents.Keys];

    private protected static async Task<string> FailAsync(Task request) => (await Should.ThrowAsync<QuorumException>(request)).Message;

    private protected PluginProcess Connect(params string[] named) => new(Keys, keys => new(Rig.Link(["first", .. named]), keys));

    private protected async Task<int[]> RecoverAsync() => (await SimulatedActor.RecoverAsync(Connect(), Id)).State;

    /// <summary>Starts an actor, which stores each event by itself.</summary>
    private protected async Task<SimulatedActor> PersistAsync(params int[] events)
    {
        var actor = await SimulatedActor.RecoverAsync(Connect(), Id);
        foreach (var next in events) await actor.PersistAsync([.. actor.State, next]);
        return actor;
    }

    /// <summary>Returns the cluster that a restore of today's backup would give.</summary>
    private protected FakeJournalCluster SaveBackup(string cluster) => Rig[cluster].SaveBackup()(++_restores);

    private protected async Task RestoreAsync(string cluster, FakeJournalCluster backup)
    {
        Rig[cluster] = backup;
        await Rig.AcceptAsync(cluster, "b");
    }

    private protected void StopFirst() =>
        Rig.OnRequest = endpoint => _ = endpoint != "first" ? 0 : throw new QuorumException(QuorumError.Stopped, "it is down");

    /// <summary>Deletes events in the first cluster after a move, as a plugin did whose new cluster was below feature level 10.</summary>
    private protected async Task DeleteWithMarkersAsync(long to)
    {
        var (topology, id) = (await Connect().Journal.RequireAllAsync(default), KeyName.Of(Id));
        var former = topology.Clusters[0];
        await DeleteMarkers.WriteAsync(topology, former, id, default);
        var step = new DeleteEventsStep(id, Rig["first"].Get(former.Keys.Head(id))!.CreateRevision, to);
        await new EventDeleter(
                former.Store, former.Keys, (batch, trim) => former.ChangeAsync(step with { Batch = batch, Trim = trim }, default))
            .DeleteAsync(id, to, default);
    }
}
