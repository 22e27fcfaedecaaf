using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>
/// Starts identical readers, pauses each at a different request, and then changes the persistence ID, so that one history covers all
/// interleavings. Each reader must return a state that existed during its read, or fail because of that change.
/// </summary>
internal sealed class ConcurrentReadProperties(Random random)
{
    private readonly IdHistory _history = new(random, random.OneIn(3) ? FeatureLevel.JournalClusters : FeatureLevel.Current);
    private readonly HashSet<string> _checkedFiles = [];
    private int _stateAtStart;
    private int _deletedAtStart;

    private FakeJournal Site => _history.Site;

    private bool IsErased => _history.Erasures > 0;

    [PropertyTest("journal-read-interleavings", seeds: 4)]
    public static void A_reader_returns_a_state_that_existed_during_its_read(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new ConcurrentReadProperties(random).RunAsync());

    private Task RunAsync() => _history.RunAsync(async () =>
    {
        await _history.WriteAsync();
        for (var steps = random.Next(5); steps > 0; steps--)
            await _history.DoAsync(_history.WriteAsync, _history.SaveAsync, _history.TrimAsync, Site.GrowAsync);
        Site.Upgrade(FeatureLevel.Current);
        _stateAtStart = _history.States.Count - 1;
        _deletedAtStart = _history.DeletedTo;
        var readers = await HoldAsync(random.Pick<Func<PluginProcess, Task>>(
            RecoverAsync, RecoverAsync, RecoverAsync, ExportIdAsync, ExportIdAsync, ExportAllAsync, QueryIdAsync, QueryIndexAsync));
        for (var steps = random.Next(1, 4); steps > 0; steps--)
            await _history.DoAsync(_history.WriteAsync, _history.TrimAsync, _history.TrimAsync, _history.BeginAgainAsync, Site.GrowAsync);
        if (random.OneIn(5)) await _history.DoAsync(_history.SettleAsync, ErasePartlyAsync);
        _history.Steps.Add("");
        foreach (var (number, (release, reading)) in readers.Index())
        {
            _history.Steps[^1] = $"request {number} of {readers.Count}";
            release.SetResult();
            await reading;
        }
    });

    private async Task<List<(TaskCompletionSource Release, Task Reading)>> HoldAsync(Func<PluginProcess, Task> read)
    {
        _history.Steps.Add($"held {read.Method.Name}");
        List<(TaskCompletionSource, Task)> readers = [];
        while (true)
        {
            var held = new TaskCompletionSource(Scheduler.ContinueLater);
            var release = new TaskCompletionSource();
            var requestsLeft = readers.Count;
            var reading = read(Site.Connect(() =>
            {
                if (requestsLeft-- > 0) return Task.CompletedTask;
                held.TrySetResult();
                return release.Task;
            }));
            readers.Add((release, reading));
            if (await Task.WhenAny(held.Task, reading) == reading) return readers;
        }
    }

    private async Task ErasePartlyAsync()
    {
        await FakeJournal.SucceedsAsync(Site.Connect(Site.Interrupt(64)).EraseAsync(_history.Id, default));
        _history.OnErased();
    }

    private async Task RecoverAsync(PluginProcess process)
    {
        var recovery = process.StartAsync(_history.Id);
        if (!await FakeJournal.SucceedsAsync(recovery) && _history.States.Count - 1 > _stateAtStart) return;
        var actor = await recovery;
        _history.RequirePastState(actor.State, _stateAtStart);
        actor.Incarnation.Head.ShouldBe(actor.State.Length);
    }

    private Task ExportIdAsync(PluginProcess process) => CheckAsync(process.ExportAsync(_history.Id));

    private Task ExportAllAsync(PluginProcess process) => CheckAsync(process.ExportAsync());

    private async Task CheckAsync(Task<(List<ExportItem> File, bool HasProblems)> export)
    {
        if (!await FakeJournal.SucceedsAsync(export) && IsErased) return;
        var (file, hasProblems) = await export;
        if (!IsErased) hasProblems.ShouldBeFalse("only an erasure excuses a problem");
        if (!_checkedFiles.Add($"{hasProblems} {string.Join(' ', file.Select(Describe))}")) return;
        if (await _history.ReadFileAsync(file) is { } state) _history.RequirePastState(state, _stateAtStart);
        else hasProblems.ShouldBeTrue("an export whose file is unusable must report a problem");

        static string Describe(ExportItem item) => item is ExportedEvent line ? $"{ListActor.GetSerial(line.Event)}" : $"{item}";
    }

    private Task QueryIdAsync(PluginProcess process) =>
        CheckAsync(new MultiClusterQueries(process.Journal, IsLive: false).ByPersistenceIdAsync(_history.Id, 0, long.MaxValue).ListAsync());

    private Task QueryIndexAsync(PluginProcess process) => CheckAsync(process.QueryAsync());

    /// <summary>A query has each event that was stored all the time, and none that was deleted before it began.</summary>
    private async Task CheckAsync(Task<List<FoundEvent>> query)
    {
        await Task.WhenAny(query);
        if (IsErased && query.Exception?.InnerException is QuorumException or UnknownOffsetException) return;
        var serials = (await query).ConvertAll(found => ListActor.GetSerial(found.Event));
        if (IsErased)
        {
            // A query can return events of both incarnations (docs/reference/journal.md, "Erasure").
            serials.ShouldBe(_history.States.Skip(_stateAtStart).SelectMany(state => state).Intersect(serials));
            return;
        }

        serials.ShouldBe(_history.State.Skip(_deletedAtStart).Intersect(serials));
        _history.States[_stateAtStart].Skip(_history.DeletedTo).ShouldBeSubsetOf(serials);
    }
}
