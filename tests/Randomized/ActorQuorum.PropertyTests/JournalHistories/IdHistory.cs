using ActorQuorum.Journals.Exports;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalHistories;

/// <summary>The usual steps in the incarnation of one ID, and all states that it has had. Only a snapshot's events are deleted.</summary>
internal sealed class IdHistory(Random random, int level)
{
    private int _serial;

    public FakeJournal Site { get; } = new(random, level);

    public string Id { get; } = $"id-{random.Next()}";

    /// <summary>Each change of the ID adds an item, even if the state stays the same.</summary>
    public List<int[]> States { get; } = [[]];

    public int[] State => States[^1];

    public List<string> Steps { get; } = [];

    public int Erasures { get; private set; }

    public int DeletedTo { get; private set; }

    /// <summary>Whether a writer fails to copy its record after a move.</summary>
    public bool LeavesRecords { get; } = random.OneIn(3);

    /// <summary>Adds the steps to an error.</summary>
    public async Task RunAsync(Func<Task> test)
    {
        try
        {
            await test();
        }
        catch (Exception e)
        {
            var steps = string.Join(", ", Steps).Replace("Async", "", StringComparison.Ordinal);
            throw new InvalidOperationException($"level {level}, {Site.Keys.Length} prefixes, leaves records: {LeavesRecords}, {steps}", e);
        }
    }

    public Task DoAsync(params Func<Task>[] choices)
    {
        var step = random.Pick(choices);
        Steps.Add(step.Method.Name);
        return step();
    }

    public async Task<ListActor> StartAsync()
    {
        var actor = await Site.Connect().StartAsync(Id);
        actor.State.ShouldBe(State);
        return actor;
    }

    public async Task WriteAsync() => await WriteAsync(await StartAsync(), random.Pick(1, 1, 2, 13));

    public async Task WriteAsync(ListActor actor, int count)
    {
        Site.TakesChanges = !LeavesRecords;
        try
        {
            await actor.PersistAsync([.. Enumerable.Range(0, count).Select(_ => ++_serial)]);
        }
        finally
        {
            Site.TakesChanges = true;
        }

        actor.State[..^count].ShouldBe(State);
        States.Add(actor.State);
        Steps.Add($"to {State.Length}");
    }

    public async Task<ListActor> SaveAsync()
    {
        if (State.Length == 0 || random.OneIn(2)) await WriteAsync();
        var actor = await StartAsync();
        await actor.SaveAsync(State);
        States.Add(State);
        return actor;
    }

    public async Task TrimAsync()
    {
        var actor = await SaveAsync();
        if (!random.OneIn(4))
        {
            var to = State.Length - random.Next(2);
            Steps.Add($"deletes {to}");
            await Site.DeleteEventsAsync(actor, Id, to);
            DeletedTo = Math.Max(DeletedTo, to);
        }

        if (!random.OneIn(4)) await actor.DeleteSnapshotsAsync(State.Length - 1);
    }

    public async Task EraseAsync()
    {
        await Site.Connect().EraseAsync(Id, default);
        OnErased();
    }

    public void OnErased()
    {
        Erasures++;
        DeletedTo = 0;
        States.Add([]);
    }

    /// <summary>The next incarnation often has the same length, so only its writer tells it from the erased one.</summary>
    public async Task BeginAgainAsync()
    {
        var length = Math.Max(1, State.Length + random.Pick(-1, 0, 0, 1));
        await EraseAsync();
        await WriteAsync(await StartAsync(), length);
    }

    public Task SettleAsync() => Site.Connect().SettleAsync();

    public void RequirePastState(int[] state, int since = 0) =>
        States.Skip(since).Select(next => string.Join(' ', next)).ShouldContain(string.Join(' ', state));

    /// <summary>Returns the state that a file gives in another journal, or null if the import or the recovery fails.</summary>
    public async Task<int[]?> ReadFileAsync(List<ExportItem> file)
    {
        var copy = new FakeJournal(random);
        try
        {
            await copy.Connect().ImportAsync(file);
            return await copy.RecoverAsync(Id);
        }
        catch (Exception e) when (e is QuorumException or InvalidLineException)
        {
            return null;
        }
    }
}
