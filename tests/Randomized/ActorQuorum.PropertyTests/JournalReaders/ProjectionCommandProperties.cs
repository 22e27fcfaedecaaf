using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// A projection whose read model may be wrong must wait for an operator, and must then do exactly what the operator's command says.
/// </summary>
internal sealed class ProjectionCommandProperties(Random random, QuorumStore store, ModelJournal journal)
{
    private const string Name = ProjectionFleet.Name;
    private const string Folder = $"akka-projections/{Name}/";

    private readonly ProjectionFleet _fleet = new(random, store, journal);

    [PropertyTest("projection-operator-commands", seeds: 5)]
    public static void A_doubtful_projection_waits_for_an_operator_and_then_obeys(ulong seed) =>
        Simulate(seed, program => new ProjectionCommandProperties(program.Random, program.Store, new(program.Random)).RunAsync());

    private async Task RunAsync()
    {
        Func<Task>[] episodes =
        [
            PauseAsync, OvertakeAsync, RestoreOffsetsAsync, RestoreJournalAsync, DamageAsync, RetagAsync, ShareNameAsync, ImportAsync,
            EraseSlowAsync, EraseInHandlerAsync, EraseForHandlerAsync, RevertCanaryAsync,
        ];
        random.Shuffle(episodes);
        await _fleet.JoinAsync();
        (await _fleet.Admin.HasDeletedEventsAsync(default)).ShouldBeFalse();
        await CheckImportAsync("t", stops: false);
        foreach (var episode in episodes)
        {
            if (random.OneIn(6)) await journal.GrowAsync();
            if (_fleet.Members.Count <= random.Next(3)) await _fleet.JoinAsync();
            await _fleet.WriteAsync(tag: "t");
            await _fleet.CheckHealthyAsync();
            _fleet.Log.Clear();
            await episode();
            await _fleet.CheckHealthyAsync();
        }

        await _fleet.LeaveAllAsync();
    }

    private Task ContinueAsync() => _fleet.Admin.RequestResumeAsync(Name, null, default);

    private async Task CheckImportAsync(string tag, bool stops)
    {
        var guard = new ImportGuard(journal.Connect(isReader: false), ProjectionsOnImport.Stop, remedy: "");
        await guard.ApplyAsync([new(query => query is null || query == tag)], default);
        guard.Stopped.Count.ShouldBe(stops ? 1 : 0);
    }

    private async Task DecideAsync(string problem)
    {
        await _fleet.CheckProblemAsync(problem, needsDecision: true);
        var waiting = await _fleet.WriteAsync(tag: "t");
        await PassAsync(2);
        await _fleet.CheckViewAsync(waiting);
        (await _fleet.Admin.ReadAsync(Name, default)).ShouldAllBe(stored => stored.IsIdle);
        var end = await _fleet.Admin.FindEndAsync(default);
        JournalPosition[] foreign =
            [end.With(3, 0), end with { PassedMoves = 9 }, end.For(new(0, 9)), end.With(random.Next(end.Offsets.Length), long.MaxValue)];
        (await WaitForErrorAsync(_fleet.Admin.RequestResumeAsync(Name, random.Pick(foreign), default))).ShouldBe(QuorumError.Refused);
        await random.Pick<Func<Task>>(ContinueAsync, _fleet.RebuildAsync, JumpAsync)();

        Task JumpAsync()
        {
            _fleet.Expected.RemoveAll(waiting.Contains);
            return _fleet.Admin.RequestResumeAsync(Name, end, default);
        }
    }

    private async Task PauseAsync()
    {
        var isDown = random.OneIn(2);
        await (isDown ? _fleet.LeaveAllAsync() : _fleet.Admin.StopAsync(Name, default));
        if (random.OneIn(3)) await journal.GrowAsync();
        List<ModelEvent> waiting = [];
        for (var count = random.Next(1, 8); count > 0; count--)
        {
            waiting.AddRange(await _fleet.WriteAsync(tag: "t"));
            await journal.DeleteToAsync(random.Pick(journal.Events));
        }

        await _fleet.CheckViewAsync(waiting);
        (await _fleet.Admin.HasDeletedEventsAsync(default)).ShouldBeTrue();
        (await _fleet.Admin.DescribeAsync(Name, default)).Next.ShouldNotBeNull().Event.Manifest.ShouldBe(waiting[0].Name);
        _fleet.Log.ShouldAllBe(problem => problem.NeedsDecision);
        await (isDown ? _fleet.JoinAsync() : ContinueAsync());
        await _fleet.CheckHealthyAsync();
        (await _fleet.Admin.ReadAsync(Name, default)).ShouldAllBe(stored => stored.Counters.KeptBytes == 0);
    }

    /// <summary>An order waits for a running batch. A later order to continue does not undo it.</summary>
    private async Task OvertakeAsync()
    {
        var released = new TaskCompletionSource();
        _fleet.OnEvent = async (_, _, _) =>
        {
            await released.Task;
            throw new IOException("no");
        };
        await _fleet.WriteAsync(tag: "t");
        await PassAsync(1);
        _fleet.OnEvent = null;
        await _fleet.Admin.StopAsync(Name, default);
        await _fleet.CheckProblemAsync("operator", needsDecision: true);
        (await _fleet.Admin.ReadAsync(Name, default)).ShouldAllBe(stored => stored.MayBeWorking);
        await _fleet.RebuildAsync();
        if (random.OneIn(2)) await ContinueAsync();
        await _fleet.CheckProblemAsync("new position");
        await _fleet.CheckViewAsync(_fleet.Expected);
        released.SetResult();
    }

    /// <summary>After a restore of their store, the offsets name another cluster than the one that answers.</summary>
    private async Task RestoreOffsetsAsync()
    {
        if (random.OneIn(2))
        {
            await store.DeleteAsync($"{Folder}source");
            await _fleet.CheckHealthyAsync();
        }

        await store.PutAsync($"{Folder}source", $"j {random.Next(1, 99)} 0");
        if (!_fleet.ContinuesAfterRestore) await DecideAsync("after a restore");
    }

    private async Task RestoreJournalAsync()
    {
        var id = random.Pick(journal.Ids);
        _fleet.Expected.AddRange(await journal.LoseAsync(id));
        var restarts = random.OneIn(2);
        // A worker that takes over several positions checks the later ones only at its next event.
        var waiting = !restarts && random.OneIn(2) ? [] : await _fleet.WriteAsync(id, "t");
        if (restarts) await _fleet.LeaveAllAsync();
        journal.Cut(false);
        if (restarts) await _fleet.JoinAsync();
        if (_fleet.ContinuesAfterRestore) return;
        await _fleet.CheckProblemAsync("a restore has lost events");
        await _fleet.CheckViewAsync(waiting);
        await _fleet.Admin.DescribeAsync(Name, default);
        await ContinueAsync();
    }

    private async Task DamageAsync()
    {
        await _fleet.LeaveAllAsync();
        await store.PutAsync($"{Folder}offsets/0000", random.Pick("x", "1-1023:0:0", "0-0:0:0"));
        await _fleet.JoinAsync();
        await _fleet.CheckProblemAsync("Set a position");
        await _fleet.CheckViewAsync();
        await _fleet.RebuildAsync();
    }

    /// <summary>A changed query works only once the operator or a higher version says that it is meant.</summary>
    private async Task RetagAsync()
    {
        await _fleet.LeaveAllAsync();
        _fleet.Tag = _fleet.Tag is null ? "t" : null;
        var isDeclared = random.OneIn(2);
        if (isDeclared) _fleet.Version++;
        await _fleet.JoinAsync();
        var waiting = await _fleet.WriteAsync(tag: "t");
        if (isDeclared) return;
        await ContinueAsync();
        await _fleet.CheckProblemAsync("does no work", needsDecision: true);
        await _fleet.CheckViewAsync(waiting);
        await _fleet.RebuildAsync(new(_fleet.Tag));
    }

    /// <summary>A canary with another query must not move any offset, even while it is the only replica.</summary>
    private async Task RevertCanaryAsync()
    {
        await _fleet.LeaveAllAsync();
        var tag = _fleet.Tag;
        List<ModelEvent> waiting = [.. await _fleet.WriteAsync(journal.Ids[0], "u"), .. await _fleet.WriteAsync(journal.Ids[0], "t")];
        _fleet.Tag = tag is null ? "t" : null;
        await _fleet.JoinAsync();
        await _fleet.CheckProblemAsync("does no work", needsDecision: true);
        await _fleet.CheckViewAsync(waiting);
        await _fleet.LeaveAllAsync();
        _fleet.Tag = tag;
        await _fleet.JoinAsync();
    }

    /// <summary>A handler awaits an erasure that runs outside its context, as in an actor. Only a failed batch is a defect.</summary>
    private async Task EraseForHandlerAsync()
    {
        await _fleet.LeaveAllAsync();
        var router = journal.Connect();
        await _fleet.JoinAsync(router);
        await _fleet.CheckHealthyAsync();
        foreach (var fails in new[] { false, true })
        {
            var written = new TaskCompletionSource<ModelEvent>();
            var erased = new TaskCompletionSource();
            _fleet.OnEvent = async (found, _, _) =>
            {
                if (found.Event.Manifest != (await written.Task).Name) return;
                await erased.Task;
                if (fails) throw new IOException("no");
            };
            var last = (await _fleet.WriteAsync(tag: "t"))[^1];
            written.SetResult(last);
            await PassAsync(2);
            RunningBatch.FindBlocked(router, Name).Single().Contains(last.Id, offset: 1).ShouldBeFalse();
            var erasing = journal.EraseAsync(last.Id, router);
            await WithinAsync(4, () => erasing.IsCompletedSuccessfully, () => "an erasure must not wait for a handler that awaits it");
            erased.SetResult();
            await (fails ? _fleet.CheckProblemAsync("erased before", needsDecision: true) : _fleet.CheckHealthyAsync());
        }

        await _fleet.RebuildAsync();
    }

    private async Task ShareNameAsync()
    {
        var other = new ProjectionFleet(random, store, new(random, "other"), "other/");
        if (random.OneIn(2)) await other.WriteAsync(tag: "t");
        await other.JoinAsync();
        if (other.Expected.Count > 0)
        {
            await other.CheckProblemAsync("Another journal", needsDecision: true);
            await other.CheckViewAsync(other.Expected);
            await other.RebuildAsync();
        }

        await other.WriteAsync();
        await other.CheckHealthyAsync();
        await other.LeaveAllAsync();
    }

    /// <summary>An erasure waits for a slow handler up to its limit, and the projection reports a defect only beyond that.</summary>
    private async Task EraseSlowAsync()
    {
        var id = random.Pick(journal.Ids);
        var isOvertaken = random.OneIn(2);
        var delay = PassAsync(isOvertaken ? 18 : random.Next(10));
        _fleet.OnEvent = (_, _, _) => delay;
        var events = await _fleet.WriteAsync(id, "t");
        if (random.OneIn(2)) await journal.DeleteToAsync(events[^1]);
        await journal.EraseAsync(id);
        await _fleet.CheckViewAsync(isOvertaken ? events : []);
        if (!isOvertaken) return;
        await _fleet.CheckProblemAsync("erased before", needsDecision: true);
        await PassAsync(5);
        await _fleet.RebuildAsync();
    }

    private async Task EraseInHandlerAsync()
    {
        var written = new TaskCompletionSource<ModelEvent>();
        _fleet.OnEvent = async (found, _, _) =>
        {
            if (found.Event.Manifest == (await written.Task).Name) await journal.EraseAsync(found.PersistenceId);
        };
        written.SetResult((await _fleet.WriteAsync(tag: "t"))[^1]);
        await PassAsync(3);
        await _fleet.CheckViewAsync();
    }

    private async Task ImportAsync()
    {
        var removes = random.OneIn(3);
        if (removes) await _fleet.Admin.RemoveAsync(Name, default);
        await CheckImportAsync("u", stops: !removes && _fleet.Tag is null);
        await CheckImportAsync("t", stops: !removes);
        if (random.OneIn(2)) await _fleet.Admin.StopAsync(Name, default);
        await PassAsync(2);
        (await _fleet.Admin.ReadAsync(Name, default)).ShouldAllBe(stored => (stored.Subscription.MaxKeptBytes == 0) == removes);
        await DecideAsync(removes ? "was removed" : "after an import");
    }
}
