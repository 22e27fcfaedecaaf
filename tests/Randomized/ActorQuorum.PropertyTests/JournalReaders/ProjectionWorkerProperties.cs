using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Runs a projection worker without the process that would normally stop it. The worker itself must hold back the events of a halted
/// projection and those after a lost offset, and must deliver an erasure notice in order.
/// </summary>
internal sealed class ProjectionWorkerProperties(Random random, CancellationToken stop)
{
    private readonly ModelJournal _journal = new(random);
    private readonly FakeJournal _offsets = new(random);
    private readonly List<ProjectionProblem> _log = [];
    private readonly List<string> _handled = [];
    private Func<Task> _onBatch = () => Task.CompletedTask;
    private Task _running = Task.CompletedTask;

    private ProjectionSettings Plan => field ??= new("p", _journal.Connect(), _offsets.Open("first"), Tag: null, HandleAsync)
    {
        BatchSize = 1, Failed = _log.Add, ContinuesAfterRestore = random.OneIn(2), MaxBackoff = TimeSpan.FromSeconds(2),
        HandleErasureAsync = async call => _handled.Add($"erased {call.Events[0].PersistenceId}"),
    };

    [PropertyTest("projection-worker-fencing", seeds: 2)]
    public static void A_worker_handles_only_the_events_that_it_may(ulong seed) => FakeJournal.Run(seed, rounds: 35, async random =>
    {
        using var stop = new CancellationTokenSource();
        var test = new ProjectionWorkerProperties(random, stop.Token);
        await random.Pick<Func<Task>>(test.HaltAsync, test.FailAsync, test.EraseAsync, test.ResumeAsync, test.ResumeAsync)();
        test._log.Clear();
        await stop.SignalAsync();
        await test._running;
        test._log.ShouldBeEmpty();
    });

    private Task WaitAsync(double seconds) => PassAsync(seconds, stop);

    private async Task HandleAsync(HandlerCall call)
    {
        await _onBatch();
        _handled.Add(call.Events[0].Event.Manifest);
    }

    private async Task<ProjectionWorker> StartAsync(double seconds)
    {
        var worker = new ProjectionWorker(Plan, "offsets/", SliceRange.All);
        _running = worker.RunAsync(stop, stop);
        await WaitAsync(seconds);
        return worker;
    }

    private Task ChangeAsync(Func<ProjectionRegistration, ProjectionRegistration> change) =>
        ProjectionRegistration.ChangeAsync(Plan.Journal.Topology!.Clusters[0], "p", change, stop);

    private void RequireHandled(IEnumerable<ModelEvent> events) => _handled.ShouldBe(events.Select(next => next.Name));

    private async Task HaltAsync()
    {
        var worker = await StartAsync(0.2);
        (worker.KnowsLag, worker.Lag, worker.IsCatchingUp).ShouldBe((true, TimeSpan.Zero, false));
        await ChangeAsync(stored => random.Pick(
            stored with { StopReason = StopReason.AfterImport }, stored with { ResumeRaftClusterId = stored.RaftClusterId }));
        await _journal.WriteAsync();
        await WaitAsync(0.5);
        RequireHandled([]);
        worker.Lag.TotalSeconds.ShouldBeInRange(0.3, 0.6);
        await ChangeAsync(stored => stored with { StopReason = StopReason.None, ResumeRaftClusterId = 0 });
        await WaitAsync(2);
        RequireHandled(_journal.Events);
        _log.ShouldBeEmpty();
    }

    /// <summary>The stored text must lack all that an erasure has to remove. A success ends the long pauses.</summary>
    private async Task FailAsync()
    {
        await _journal.WriteAsync("secret");
        var isOutage = random.OneIn(4);
        if (isOutage) _offsets.Stopped.Add("first");
        var error = random.Pick<Exception>(
            new IOException("secret"), new QuorumException(QuorumError.Refused, "secret"), new UnknownOffsetException("secret", 1, 0));
        _onBatch = () => throw error;
        var worker = await StartAsync(3);
        worker.Problem.ShouldNotBeNull().StoredText.ShouldContain(isOutage ? "cluster is down" : error.GetType().Name);
        worker.Problem.StoredText.ShouldNotContain("secret");
        worker.IsCatchingUp.ShouldBeFalse();
        _log.Count.ShouldBeInRange(3, 7);

        _offsets.Stopped.Clear();
        _log.Clear();
        _onBatch = () => Task.CompletedTask;
        await WaitAsync(2.5);
        _onBatch = () => _log.Count == 0 ? throw error : Task.CompletedTask;
        await _journal.WriteAsync();
        await WaitAsync(0.5);
        RequireHandled(_journal.Events);
        worker.Problem.ShouldBeNull();
    }

    /// <summary>An ID is erased and used again while the worker has its deleted events in memory.</summary>
    private async Task EraseAsync()
    {
        await ChangeAsync(stored => stored with { Subscription = stored.Subscription with { MaxKeptBytes = 1 << 20 } });
        List<ModelEvent> erased = [.. await _journal.WriteAsync("a"), .. await _journal.WriteAsync("a")];
        await _journal.DeleteToAsync(erased[^1]);
        var batch = WaitAsync(1);
        _onBatch = () => batch;
        await StartAsync(0.2);
        await _journal.EraseAsync("a");
        await _journal.WriteAsync("a");
        await WaitAsync(1.5);
        _handled.ShouldBe([.. erased.Select(next => next.Name), "erased a", .. _journal.Events.Select(next => next.Name)]);
        _log.ShouldBeEmpty();
    }

    /// <summary>Some slices have an offset that the journal lacks. Only one that a restore can have lost may be rewound.</summary>
    private async Task ResumeAsync()
    {
        for (var count = 0; count < 3; count++) await _journal.WriteAsync();
        var end = (await new ProjectionAdmin(Plan.Journal).FindEndAsync(stop)).Offsets[0];
        var border = random.Pick(0, 512);
        var (offsets, isLost) = random.Pick(
            ("1", true), ($"{end + 1}", true), ($"{Epoch.ToOffset(Epoch.GetNumber(end) + 1, 1, 0)}", false), ($"{end},1", false));
        var text = $"{(border > 0 ? "0-511:0:0 " : "")}{border}-1023:0:{offsets}";
        await Plan.Store.PutAsync("offsets/0000", text, cancellationToken: stop);
        var worker = await StartAsync(1);
        var continues = isLost && Plan.ContinuesAfterRestore;
        (worker.Problem is null, _log.Count == 0).ShouldBe((continues, continues), text);
        RequireHandled(_journal.Events.Where(next => continues && (offsets == "1" || SliceRange.GetSlice(next.Id) < border)));
    }
}
