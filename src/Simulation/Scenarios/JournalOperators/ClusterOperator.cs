using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.TestKit;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// A simulated administrator in <see cref="JournalOperatorRun"/> who adds clusters to the journal, saves backups, restores them (sometimes
/// at a new address), and runs copies of the journal next to the original.
/// </summary>
/// <remarks>
/// It leaves out three restores that concern the routing map, which assigns persistence IDs to clusters:
/// <list type="bullet">
/// <item>The cluster <c>first</c> never returns to a time before it had a map, because the applications name no other cluster
/// (docs/reference/journal-clusters.md, "Restoring one cluster").</item>
/// <item>The last copy of the map's newest version is never lost, because the journal could forget a cluster that this class still uses.
/// </item>
/// <item>A cluster is not restored while it is being added, because it cannot be accepted before the map lists it.</item>
/// </list>
/// </remarks>
internal sealed class ClusterOperator(OperatorRunContext context)
{
    private static readonly string[] s_names = ["b", "c", "d"];

    private readonly List<Backup> _backups = [];

    /// <summary>The clusters that were restored, and that the journal does not use until the operator accepts them.</summary>
    private readonly HashSet<string> _unaccepted = [];

    /// <summary>The unaccepted clusters that were restored at a new address.</summary>
    private readonly HashSet<string> _moved = [];

    /// <summary>A quarter of the seeds never restore, so that every acknowledged write must survive in those runs.</summary>
    private readonly bool _allowsRestores = !context.Random.OneIn(4);

    private string? _adding;

    /// <summary>The number of clusters that were added. Each addition moves some persistence IDs to the new cluster.</summary>
    public int AddedClusters { get; private set; }

    public int JournalCopies { get; private set; }

    private FakeClusterNetwork Network => context.Network;

    public Task ActAsync() => context.Random.Below(10) switch
    {
        < 2 => GrowAsync(),
        < 5 => SaveBackup(),
        5 or 6 => RestoreAsync(),
        7 => CopyAsync(),
        _ => FinishAsync(),
    };

    /// <summary>
    /// Tells the journal to accept the restored clusters, completes an interrupted addition of a cluster, and finishes moving persistence
    /// IDs to their new clusters.
    /// </summary>
    public async Task FinishAsync()
    {
        foreach (var name in _unaccepted.ToList())
        {
            context.Trace($"accept {name}");
            foreach (var keys in context.Keys) await AcceptAsync(keys, name);
            _unaccepted.Remove(name);
            _moved.Remove(name);
        }

        if (_adding is not null) await GrowAsync();
        foreach (var router in context.Connect().Routers) await new IdRecordMover(router).CompleteMovesAsync(default);
    }

    private async Task AcceptAsync(PersistenceKeys keys, string name)
    {
        var router = Network.Route(keys, context.Addresses, acceptsAnyMap: true);

        // There is nothing to accept if this key prefix (the journal's or the snapshot store's) has no routing map, or the map does not
        // list the cluster.
        if (!((await router.GetTopologyAsync(default)).Map?.Find(name) >= 0)) return;
        var endpoints = _moved.Contains(name) ? context.Addresses[name] : null;
        await context.RunInterruptiblyAsync(token => new JournalGrowth(router).AcceptAsync(name, endpoints, token));
    }

    private async Task GrowAsync()
    {
        _adding ??= s_names.FirstOrDefault(name => !context.Addresses.ContainsKey(name));
        if (_adding is not { } name) return;
        context.Trace($"add {name}");
        if (context.Addresses.TryAdd(name, name)) Network.Clusters[name] = Network.Create();

        // The snapshot store may have its own routing map, which can assign persistence IDs differently from the journal's map.
        foreach (var router in context.Connect().Routers)
        {
            var sourceCluster = name == s_names[0] && context.Random.OneIn(3) ? JournalMap.FirstClusterName : null;
            var growth = new JournalGrowth(router) { FirstEndpoints = JournalMap.FirstClusterName };
            await context.RunInterruptiblyAsync(token => growth.AddAsync(name, context.Addresses[name], sourceCluster, token));
        }

        _adding = null;
        AddedClusters++;
    }

    private Task SaveBackup()
    {
        foreach (var (name, address) in context.Addresses.Where(_ => context.Random.OneIn(2)))
            _backups.Add(new(name, Network.Clusters[address].SaveBackup(), GetVersions(Network.Clusters[address])));
        return Task.CompletedTask;
    }

    private async Task RestoreAsync()
    {
        if (!_allowsRestores || _backups.Count == 0 ) return;
        var (name, log, versions) = context.Random.Pick(_backups);
        if (name == _adding) return;
        var others = context.Addresses.Where(other => other.Key != name).Select(other => GetVersions(Network.Clusters[other.Value]))
            .ToList();
        var current = GetVersions(Network.Clusters[context.Addresses[name]]);

        // For each key prefix, the current version of the map must survive in the backup or on another cluster. And the first cluster must
        // not go back from having a map to having none (version zero).
        var keepsMap = current.Index().All(now => others.Append(versions).Max(kept => kept[now.Index]) >= now.Item);
        if (!keepsMap || (name == JournalMap.FirstClusterName && versions.Zip(current).Any(pair => pair is (0, > 0)))) return;

        Network.Clusters.Remove(context.Addresses[name], out var former);

        // Sometimes restore at a new address.
        if (name != JournalMap.FirstClusterName && context.Random.OneIn(3) && _moved.Add(name)) context.Addresses[name] += "+";
        context.Trace($"restore {name} at {context.Addresses[name]}, from {log.Length} commands");
        var restored = Network.Clusters[context.Addresses[name]] = Network.Create(log);
        context.Ledger.OnRestore(
            restored.ListEvents(context.Keys[0]).Except(former!.ListEvents(context.Keys[0])).Select(lost => lost.Serial));
        _unaccepted.Add(name);
        if (!context.Random.OneIn(3)) await FinishAsync();
    }

    /// <summary>
    /// Restores a copy of every cluster next to the original, and checks that using the copy never changes the original. Half of the time
    /// it skips the step that detaches the copies into an independent journal.
    /// </summary>
    private async Task CopyAsync()
    {
        if (_adding is not null || _unaccepted.Count > 0) return;
        var addresses = context.Addresses.Keys.ToDictionary(name => name, name => $"copy-{JournalCopies}-{name}");
        JournalCopies++;
        var expectations = Array.ConvertAll(context.Ids, context.Ledger.Expect);
        foreach (var (name, address) in addresses)
            Network.Clusters[address] = Network.Create(Network.Clusters[context.Addresses[name]].SaveBackup(), isCopy: true);
        var first = new Dictionary<string, string> { [JournalMap.FirstClusterName] = addresses[JournalMap.FirstClusterName] };
        var isSeparate = context.Random.OneIn(2);
        context.Trace($"run a copy, {(isSeparate ? "as a journal of its own" : "with the original's map")}");
        foreach (var keys in context.Keys)
        {
            foreach (var address in addresses.Values.Where(_ => isSeparate))
                await JournalSeparation.SeparateAsync(Network.Open(address, isForCopy: true), keys, addresses, "backup", default);
            var growth = new JournalGrowth(Network.Route(keys, first, acceptsAnyMap: true, isForCopy: true));
            var endpoints = context.Random.OneIn(2) ? null : first[JournalMap.FirstClusterName];
            if (!isSeparate)
                await context.TryAsync("accepting a copy", () => growth.AcceptAsync(JournalMap.FirstClusterName, endpoints, default));
        }

        var program = context.Connect(first[JournalMap.FirstClusterName], isForCopy: true);
        foreach (var expectation in expectations)
        {
            await context.TryAsync("an actor of a copy", async () =>
            {
                var actor = await SimulatedActor.RecoverAsync(program, expectation.Id);
                context.Ledger.Check(expectation, actor.State, "a copy");
                await actor.PersistAsync(context.Ledger.Extend(actor.State));
            });
            await context.TryAsync("an erasure in a copy", () => program.EraseAsync(expectation.Id, default));
        }

        foreach (var address in addresses.Values) Network.Clusters.Remove(address);
    }

    /// <summary>Returns the version of the cluster's routing map for each key prefix, or zero where it has no map.</summary>
    private long[] GetVersions(FakeCluster cluster) => Array.ConvertAll(context.Keys, keys => cluster.FindAssignment(keys)?.Version ?? 0);

    /// <summary>A backup of one cluster, with the version of the routing map for each key prefix.</summary>
    private sealed record Backup(string Name, ReadOnlyMemory<byte>[] Log, long[] Versions);
}
