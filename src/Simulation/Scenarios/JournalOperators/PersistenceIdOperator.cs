using ActorQuorum.Journals.Exports;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// A simulated administrator in <see cref="JournalOperatorRun"/> who erases, exports and imports persistence IDs while their actors are
/// running. Its commands are often canceled halfway, and are not always retried.
/// </summary>
internal sealed class PersistenceIdOperator(OperatorRunContext site)
{
    private readonly Dictionary<string, Export> _exports = [];

    public int Erasures { get; private set; }

    public int Imports { get; private set; }

    /// <summary>
    /// The persistence IDs that may fail to recover, because their last erasure or import failed, overlapped another, or used an incomplete
    /// export.
    /// </summary>
    public HashSet<string> Unfinished { get; } = [];

    public Task ActAsync()
    {
        var id = site.Choose(site.Ids);
        return site.Random.Below(5) switch
        {
            0 => EraseAsync(id),
            1 => RepairAsync(id),
            2 => _exports.TryGetValue(id, out var old) ? ImportAsync(id, old) : Task.CompletedTask,
            _ => MoveAllAsync(),
        };
    }

    public async Task EraseAsync(string id)
    {
        site.Trace($"erase '{id}'");
        var onErased = site.Ledger.BeginErasure(id);
        Unfinished.Add(id);
        await site.Ledger.DisturbAsync(
            id, isImport: false, () => site.RunInterruptiblyAsync(token => site.Connect().EraseAsync(id, token)));
        onErased();
        Unfinished.Remove(id);
        Erasures++;
    }

    /// <summary>Exports a persistence ID, erases it, and imports it again, with one retry.</summary>
    private async Task RepairAsync(string id)
    {
        site.Trace($"export '{id}'");
        var program = site.Connect();
        var wasUnfinished = Unfinished.Contains(id);
        var export = new JournalExport(program.Journal, program.Snapshots);
        var items = await export.ReadIdAsync(id, default).ToListAsync();
        var file = _exports[id] = new(items, IsUnfinished: wasUnfinished && export.Problems.ContainsKey(id));
        await EraseAsync(id);
        if (!await site.TryAsync("import", () => ImportAsync(id, file))) await ImportAsync(id, file);
    }

    private async Task ImportAsync(string id, Export file)
    {
        site.Trace($"import '{id}'");
        var program = site.Connect();
        var import = new JournalImport(program.Journal, program.Snapshots, () => file.Items);
        var wasUnfinished = !Unfinished.Add(id);
        await site.Ledger.DisturbAsync(id, isImport: true, () => site.RunInterruptiblyAsync(import.RunAsync));
        if (!wasUnfinished && !file.IsUnfinished) Unfinished.Remove(id);
        Imports++;
    }

    /// <summary>
    /// Exports the whole journal and imports it into an empty cluster, where each actor must recover a state that it had during the export.
    /// </summary>
    private async Task MoveAllAsync()
    {
        site.Trace($"export all ids");
        var expectations = Array.ConvertAll(site.Ids, site.Ledger.Expect);
        var source = site.Connect();
        var export = new JournalExport(source.Journal, source.Snapshots);
        var items = await export.ReadAllAsync(default).ToListAsync();
        var address = $"import-{Scheduler.NewId()}";
        site.Network.Clusters[address] = site.Network.Create();
        var target = new PluginProcess(site.Keys, keys => site.Network.Route(keys, new() { [JournalMap.FirstName] = address }));
        await new JournalImport(target.Journal, target.Snapshots, () => items).RunAsync(default);
        foreach (var expectation in expectations.Where(next => !export.Problems.ContainsKey(next.Id)))
            site.Ledger.Check(expectation, (await SimulatedActor.RecoverAsync(target, expectation.Id)).State, "an import");
        site.Network.Clusters.Remove(address);
        Imports++;
    }

    /// <summary>
    /// An export of one persistence ID. It is unfinished if it was taken from a half-imported ID: the export then carries a warning, and
    /// importing it cannot repair the ID.
    /// </summary>
    private sealed record Export(List<ExportItem> Items, bool IsUnfinished);
}
