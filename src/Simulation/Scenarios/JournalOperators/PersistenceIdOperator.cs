using ActorQuorum.Journals.Exports;
using ActorQuorum.Scheduling;
using ActorQuorum.TestKit;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// A simulated administrator in <see cref="JournalOperatorRun"/> who erases, exports and imports persistence IDs while their actors are
/// running. Its commands are often canceled halfway, and are not always retried.
/// </summary>
internal sealed class PersistenceIdOperator(OperatorRunContext context)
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
        var id = context.Random.Pick(context.Ids);
        return context.Random.Below(5) switch
        {
            0 => EraseAsync(id),
            1 => RepairAsync(id),
            2 => _exports.TryGetValue(id, out var old) ? ImportAsync(id, old) : Task.CompletedTask,
            _ => ExportAndImportAllAsync(),
        };
    }

    public async Task EraseAsync(string id)
    {
        context.Trace($"erase '{id}'");
        var onErased = context.Ledger.BeginErasure(id);
        Unfinished.Add(id);
        await context.Ledger.DisturbAsync(
            id, isImport: false, () => context.RunInterruptiblyAsync(token => context.Connect().EraseAsync(id, token)));
        onErased();
        Unfinished.Remove(id);
        Erasures++;
    }

    /// <summary>Exports a persistence ID, erases it, and imports it again, with one retry.</summary>
    private async Task RepairAsync(string id)
    {
        context.Trace($"export '{id}'");
        var program = context.Connect();
        var wasUnfinished = Unfinished.Contains(id);
        var export = new JournalExport(program.Journal, program.Snapshots);
        var items = await export.ReadIdAsync(id, default).ToListAsync();
        var file = _exports[id] = new(items, IsUnfinished: wasUnfinished && export.Problems.ContainsKey(id));
        await EraseAsync(id);
        if (!await context.TryAsync("import", () => ImportAsync(id, file))) await ImportAsync(id, file);
    }

    private async Task ImportAsync(string id, Export file)
    {
        context.Trace($"import '{id}'");
        var program = context.Connect();
        var import = new JournalImport(program.Journal, program.Snapshots, () => file.Items) { Choice = ProjectionsOnImport.Stop };
        var wasUnfinished = !Unfinished.Add(id);
        await context.Ledger.DisturbAsync(id, isImport: true, () => context.RunInterruptiblyAsync(import.RunAsync));

        // The import leaves a usable ID only if the ID was intact before, and the export was complete.
        if (!wasUnfinished && !file.IsUnfinished) Unfinished.Remove(id);
        Imports++;
    }

    /// <summary>
    /// Exports the whole journal and imports it into an empty cluster, where each actor must recover a state that it had during the export.
    /// </summary>
    private async Task ExportAndImportAllAsync()
    {
        context.Trace($"export all ids");
        var expectations = Array.ConvertAll(context.Ids, context.Ledger.Expect);
        var source = context.Connect();
        var export = new JournalExport(source.Journal, source.Snapshots);
        var items = await export.ReadAllAsync(default).ToListAsync();
        var address = $"import-{Scheduler.NewId()}";
        context.Network.Clusters[address] = context.Network.Create();
        var target = context.Connect(address);
        await new JournalImport(target.Journal, target.Snapshots, () => items).RunAsync(default);
        foreach (var expectation in expectations.Where(expected => !export.Problems.ContainsKey(expected.Id)))
            context.Ledger.Check(expectation, (await SimulatedActor.RecoverAsync(target, expectation.Id)).State, "an import");
        context.Network.Clusters.Remove(address);
        Imports++;
    }

    /// <summary>
    /// An export of one persistence ID. It is unfinished if it was taken from a half-imported ID: the export then carries a warning, and
    /// importing it cannot repair the ID.
    /// </summary>
    private sealed record Export(List<ExportItem> Items, bool IsUnfinished);
}
