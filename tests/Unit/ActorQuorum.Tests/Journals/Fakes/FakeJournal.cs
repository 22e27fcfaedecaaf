using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>In-memory clusters for randomized tests, with plugin processes, random growth and random interruptions.</summary>
internal sealed class FakeJournal(Random random, int level = FeatureLevel.Current) : FakeJournalClusters(id => new(id), level)
{
    /// <summary>The journal, and the snapshot store if it has its own prefix.</summary>
    public PersistenceKeys[] Keys { get; init; } = random.OneIn(3) ? [new("events"), new("states")] : [new("events")];

    /// <summary>The number of changes in all clusters.</summary>
    public long Revisions => Clusters.Values.Sum(cluster => cluster.Revision - 1);

    /// <summary>Runs the rounds of a test on one thread, in virtual time.</summary>
    public static void Run(ulong seed, int rounds, Func<Random, Task> round)
    {
        var cluster = new SimulatedCluster(1, seed);
        var random = new Random((int)seed);
        for (var i = 0; i < rounds; i++) cluster.Run(_ => round(random), withinSeconds: 3000);
    }

    public static async Task<bool> SucceedsAsync(Task work)
    {
        try
        {
            await work;
            return true;
        }
        catch (QuorumException)
        {
            return false;
        }
    }

    public async Task RestoreAndAcceptAsync(string name, Func<ulong, FakeJournalCluster> backup)
    {
        Restore(name, backup);
        foreach (var keys in Clusters.Count > 1 ? Keys : [])
            await new JournalGrowth(new(Link(Clusters.Keys), keys) { AcceptsAnyMap = true }).AcceptAsync(name, null, default);
    }

    /// <summary>Deletes events with today's code, or below level 10 in each cluster without moving the record.</summary>
    public async Task DeleteEventsAsync(ListActor actor, string id, long to)
    {
        if (Level >= FeatureLevel.IdRecords)
        {
            await actor.DeleteEventsAsync(to);
            return;
        }

        var (topology, name) = (await ConnectToAll().Journal.RequireAllAsync(default), KeyName.Of(id));
        foreach (var cluster in topology.GetOwnerHistory(name).Reverse())
        {
            var step = new DeleteEventsStep(name, CreatedAt: 0, to) { RequiresOwnership = cluster == topology.GetOwner(name) };
            var deleter = new EventDeleter(
                cluster.Store, cluster.Keys, (batch, trim) => cluster.ChangeAsync(step with { Batch = batch, Trim = trim }, default));
            await deleter.DeleteAsync(name, to, default);
        }
    }

    public PluginProcess Connect(Func<Task>? beforeRequest = null) => new(Keys, keys => new(Link(["first"], beforeRequest), keys));

    /// <summary>Returns a process that names all clusters, so it has no map before its first request.</summary>
    public PluginProcess ConnectToAll() => new(Keys, keys => new(Link(Clusters.Keys), keys));

    /// <summary>Returns the stored keys of some kinds, from all clusters.</summary>
    public List<KeyValue> List(string letters) =>
    [
        .. from cluster in Clusters.Values
           from keys in Keys
           from letter in letters
           from entry in cluster.List(PersistenceKeys.WithPrefix(keys.Key(letter)))
           select entry,
    ];

    /// <summary>Returns a hook that holds a process at a random request, while other work runs.</summary>
    public Func<Task> Overtake(Func<Task> work, int within = 32)
    {
        var requestsLeft = random.Next(within >> random.Next(3));
        var running = Task.CompletedTask;
        return () => requestsLeft-- == 0 ? running = RunAsync() : running;

        async Task RunAsync()
        {
            try
            {
                await work();
            }
            catch (QuorumException e)
            {
                throw new InvalidOperationException("The work that overtakes has failed.", e);
            }
        }
    }

    /// <summary>Returns a hook that fails all requests from a random one on.</summary>
    public Func<Task> Interrupt(int within = 32)
    {
        var requestsLeft = random.Next(within >> random.Next(3));
        return () => requestsLeft-- > 0 ? Task.CompletedTask : throw new QuorumException(QuorumError.Stopped, "the process has stopped");
    }

    /// <summary>A hook that fails all requests once an erasure has marked its persistence ID.</summary>
    public Task InterruptErasure() => List("h").Exists(head => IdRecord.Decode(head).IsErasing)
        ? throw new QuorumException(QuorumError.Stopped, "the process has stopped")
        : Task.CompletedTask;

    /// <summary>Runs work that is interrupted, and that is often interrupted again while it recovers from the first attempt.</summary>
    public async Task InterruptRepeatedlyAsync(int within, Func<Func<Task>, Task> work)
    {
        for (var attempts = random.Next(1, 4); attempts > 0; attempts--)
            if (await SucceedsAsync(work(Interrupt(within)))) return;
    }

    /// <summary>Adds a cluster. Half of the moves stop before all records have arrived.</summary>
    public async Task GrowAsync()
    {
        if (this["first"].Level < FeatureLevel.JournalClusters || Clusters.Count == 4) return;
        var name = $"c{Clusters.Count}";
        var relieved = random.OneIn(4) ? null : Clusters.Keys.Last();
        var observer = OnCommand;
        foreach (var router in Connect().Routers)
        {
            var changesLeft = random.OneIn(2) ? int.MaxValue : random.Next(3);
            OnCommand = (cluster, command) =>
            {
                observer?.Invoke(cluster, command);
                if (command.Span[1] == (byte)CommandKind.ChangeJournal && changesLeft-- <= 0)
                    throw new QuorumException(QuorumError.Stopped, "the tool has stopped");
            };
            var adding = new JournalGrowth(router) { FirstEndpoints = "first" }.AddAsync(name, name, relieved, default);
            if (!await SucceedsAsync(adding) && changesLeft >= 0) await adding;
        }

        OnCommand = observer;
    }
}
