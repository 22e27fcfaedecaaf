using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Stores;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// A registrar keeps a projection's record in one cluster up to date. Registrars take single steps in any order, and must carry out an
/// operator's command once, and only when no worker runs. Restores, imports and gaps must wait for a decision.
/// </summary>
internal sealed class RegistrarProperties(Random random)
{
    private const string Name = "p";
    private const string Folder = $"akka-projections/{Name}/";

    private readonly FakeJournal _site = new(random) { Keys = [new("j")] };
    private readonly string _id = $"{random.Next()}";

    private QuorumStore Store => _site.Open("first");

    private ProjectionAdmin Admin => new(_site.Connect().Journal);

    private ProjectionSettings Plan =>
        field ??= new(Name, _site.Connect().Journal, Store, Tag: null, _ => Task.CompletedTask)
        {
            MaxKeptBytes = 1, AcceptsDeletedEvents = true,
        };

    [PropertyTest("projection-registrars", seeds: 2)]
    public static void An_operator_command_is_carried_out_once_and_only_without_workers(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new RegistrarProperties(random).RunAsync());

    [PropertyTest("projection-restores", seeds: 1)]
    public static void A_restored_projection_waits_for_a_decision(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new RegistrarProperties(random).RestoreAsync());

    /// <summary>A projection counts as running exactly while it has a replica. A new projection after a restore gets a warning.</summary>
    private async Task RestoreAsync()
    {
        new RegistrationPoller(Plan, clusterIndex: 0).Age.ShouldBe(TimeSpan.MaxValue);
        if (random.OneIn(2)) await Store.PutAsync($"{Folder}source", random.Pick("other 1 0", "other x 0", "corrupt"));
        await PollAsync();
        await WriteAsync();
        var path = (await OpenAsync()).Prefix;
        var hasReplica = random.OneIn(2);
        if (hasReplica) await Store.PutAsync($"{path}processes/own", "1");
        await (await OpenAsync()).TryClaimAsync(new("own", [], ""), lease: 0, default);
        await CheckAsync(awaitsDecision: false);
        _site.Restore("first", _site["first"].SaveBackup());
        await PollAsync();
        await CheckAsync(awaitsDecision: true);
        await Admin.RequestResumeAsync(Name, null, default);
        await CheckAsync(awaitsDecision: false);
        await PollAsync();

        // An order also repairs a deleted source.
        await Store.DeleteAsync($"{path}source");
        await CheckAsync(awaitsDecision: true, isFound: path != Folder);
        await Admin.RequestResumeAsync(Name, JournalPosition.Start, default);
        var poller = new RegistrationPoller(Plan, clusterIndex: 0);
        poller.Poll(await ProjectionCoordination.ReadAsync(Store, path, default), isReporter: true, default);
        await poller.CurrentPoll;
        poller.Latest!.HasResumeRequest.ShouldBeFalse();
        await CheckAsync(awaitsDecision: false);

        await WriteAsync();
        List<ProjectionProblem> log = [];
        var added = Plan with { Name = "added", ContinuesAfterRestore = random.OneIn(2), Failed = random.OneIn(3) ? null : log.Add };
        await ProjectionCoordination.OpenAsync(added, default);
        log.Count.ShouldBe(added is { ContinuesAfterRestore: false, Failed: not null } ? 1 : 0);

        async Task CheckAsync(bool awaitsDecision, bool isFound = true)
        {
            var progress = await ProjectionProgress.ReadAsync(Plan.Journal, (await Admin.ReadAsync(Name, default))[0], default);
            (progress.IsRunning, progress.AwaitsDecision).ShouldBe((hasReplica && isFound, awaitsDecision));
        }
    }

    [PropertyTest("projection-rollback-guard", seeds: 1)]
    public static void A_missing_event_counts_as_lost_unless_its_offset_proves_a_delete(ulong seed) =>
        FakeJournal.Run(seed, rounds: 80, random => new RegistrarProperties(random).GuardAsync());

    /// <summary>After a rollback, a missing event counts as deleted only if its own cluster stores exactly its offset.</summary>
    private async Task GuardAsync()
    {
        JournalPosition[] ends = [await WriteAsync(), await WriteAsync(), await WriteAsync()];
        var (isSameCluster, isMissing, stored) = (random.OneIn(2), random.OneIn(2), random.Next(ends.Length));
        if (isMissing) await new IdDeleter(Plan.Journal, _id, actor: null).DeleteAsync(random.Next(2, 4), mayExceed: null, default);
        await Admin.RequestResumeAsync(Name, null, default);
        var projection = Plan with { Store = isSameCluster ? Store : _site.Open("offsets"), ContinuesAfterRestore = random.OneIn(2) };
        await projection.Store.PutAsync($"{Folder}offsets/0000", $"{ends[stored]}");
        var coordination = await ProjectionCoordination.ReadAsync(projection.Store, Folder, default);
        var guard = new RollbackGuard(projection);
        await guard.HandleAsync(new(SliceRange.All, [new(ends[1].GetOffset(0), _id, ListActor.ToEvent(2, 0, "writer"))], new(), default));

        await guard.ResolveAsync(coordination, default);

        var isLost = stored == 0 || (isMissing && !(isSameCluster && stored == 1));
        var scenario = $"{new { isSameCluster, isMissing, stored, projection.ContinuesAfterRestore }}";
        ((await coordination.ReadAgainAsync(default)).OffsetSource?.RaftClusterId == OffsetSource.RolledBack).ShouldBe(isLost, scenario);
    }

    private async Task RunAsync()
    {
        await WriteAsync();
        if (random.OneIn(3))
        {
            await BeginAsync();
            return;
        }

        if (random.OneIn(2)) await GrowAsync();
        (await Admin.ReadAsync(Name, default)).ShouldAllBe(stored => !stored.MayBeWorking);
        await PollAsync(reports: random.OneIn(2));
        for (var step = 0; step < 3; step++)
        {
            await random.Pick<Func<Task>>(OrderAsync, OrderAsync, LoseAsync, StopAsync, ImportAsync, RestoreOrderAsync, JoinAsync)();
            await Admin.RequestResumeAsync(Name, JournalPosition.Start, default);
            (await PollAsync()).MayWork.ShouldBeTrue();
            (await ReadPositionAsync()).ShouldBe($"{JournalPosition.Start}");
        }
    }

    private async Task<JournalPosition> WriteAsync()
    {
        await (await _site.Connect().StartAsync(_id)).PersistAsync(0);
        return await Admin.FindEndAsync(default);
    }

    private async Task GrowAsync()
    {
        var name = $"c{_site.Clusters.Count}";
        await new JournalGrowth(_site.Connect().Journal) { FirstEndpoints = "first" }.AddAsync(name, name, clusterToDrain: null, default);
    }

    private Task<ProjectionCoordination> OpenAsync() => ProjectionCoordination.OpenAsync(Plan, default);

    private async Task<string> ReadPositionAsync() => string.Join(' ', (await OpenAsync()).ReadPositions());

    private async Task<ProjectionStatus> PollAsync(bool reports = true, Func<Task>? afterStep = null)
    {
        await Plan.Journal.RequireAllAsync(default);
        var status = new ProjectionStatus(Plan, new(Plan, () => { }), "own");
        status.OnRead(await OpenAsync(), _site.Clusters.Count);
        foreach (var poller in random.Few(2, () => random.Pick(status.Pollers)).Concat(status.Pollers))
        {
            poller.Poll(await OpenAsync(), reports, default);
            await poller.CurrentPoll;
            poller.Problem.ShouldBeNull();
            if (afterStep is not null) await afterStep();
        }

        status.OnRead(await OpenAsync(), _site.Clusters.Count);
        return status;
    }

    /// <summary>Offsets of version 0.11 name no journal. They count only if this one has issued them, and was not restored since.</summary>
    private async Task BeginAsync()
    {
        var end = await WriteAsync();
        var stored = random.Pick(end, end, JournalPosition.After(1), end.With(1, 0));
        await Store.PutAsync($"{Folder}offsets/0000", $"{stored}");
        var isRestored = random.OneIn(3);
        if (isRestored) _site.Restore("first", _site["first"].SaveBackup());
        (await PollAsync()).MayWork.ShouldBe(stored == end && !isRestored);
        (await ReadPositionAsync()).ShouldBe($"{(stored == end ? end : JournalPosition.Start)}");
    }

    private async Task OrderAsync()
    {
        var before = await ReadPositionAsync();
        var target = await WriteAsync();
        var tool = new ProjectionAdmin(_site.Connect(_site.Interrupt(48)).Journal);
        await FakeJournal.SucceedsAsync(tool.RequestResumeAsync(Name, target, default));
        if (!(await Admin.ReadAsync(Name, default)).All(stored => stored.HasResumeRequest)) await PollAsync();
        await Admin.RequestResumeAsync(Name, target, default);

        // A worker begins after a registrar has read the folder.
        var outdated = await OpenAsync();
        (await outdated.TryClaimAsync(new("other", [SliceRange.All], ""), lease: 0, default)).ShouldBeTrue();
        var late = new RegistrationPoller(Plan, clusterIndex: 0);
        late.Poll(outdated, isReporter: true, default);
        await late.CurrentPoll;
        (await PollAsync()).MayWork.ShouldBeFalse();
        (await ReadPositionAsync()).ShouldBe(before);
        (await Admin.ReadAsync(Name, default)).ShouldAllBe(stored => !stored.MayBeWorking);
        await Store.DeleteAsync($"{Folder}running/other");

        var later = await WriteAsync();
        var arrivals = 0;
        await PollAsync(afterStep: async () =>
        {
            if (await ReadPositionAsync() != $"{target}") return;
            arrivals++;
            await Store.PutAsync($"{Folder}offsets/0000", $"{later}");
        });
        arrivals.ShouldBe(1);
    }

    /// <summary>The end of a stop does not accept a gap. Any other order does.</summary>
    private async Task LoseAsync()
    {
        var end = await WriteAsync();
        await new IdDeleter(_site.Connect().Journal, _id, actor: null).DeleteAsync(long.MaxValue, mayExceed: null, default);
        var stops = random.OneIn(2);
        if (stops) await Admin.StopAsync(Name, default);
        (await HasGapAsync()).ShouldBeTrue();
        var target = random.Pick(end, null);
        await Admin.RequestResumeAsync(Name, target, default);
        (await HasGapAsync()).ShouldBe(stops && target is null);

        async Task<bool> HasGapAsync() => (await PollAsync()).Problem!.Text.Contains("MaxKeptBytes", StringComparison.Ordinal);
    }

    /// <summary>A stop also reaches a cluster that is added meanwhile. Only a later report confirms it.</summary>
    private async Task StopAsync()
    {
        await PollAsync();
        await new ProjectionAdmin(_site.Connect(_site.Overtake(GrowAsync, within: 16)).Journal).StopAsync(Name, default);
        if (random.OneIn(2)) await Admin.StopAsync(Name, default);
        (await Admin.ReadAsync(Name, default))
            .ShouldAllBe(stored => stored.StopReason == StopReason.ByOperator && !stored.IsIdle && !stored.MayBeWorking);
        (await PollAsync()).MayWork.ShouldBeFalse();
        await Admin.StopAsync(Name, default);
        (await Admin.ReadAsync(Name, default)).ShouldAllBe(stored => stored.IsIdle);
    }

    /// <summary>An import into a journal that the projection has read does what the operator has said, and only once.</summary>
    private async Task ImportAsync()
    {
        await Admin.RequestResumeAsync(Name, await WriteAsync(), default);
        await PollAsync();
        List<ExportItem> file = [new ExportedEvent(new(0, $"new-{random.Next()}", ListActor.ToEvent(1, 0, "other")))];
        var choice = random.Pick(ProjectionsOnImport.Stop, ProjectionsOnImport.Deliver);
        await _site.Connect().ImportAsync(file).ShouldFailAsync();
        (await PollAsync()).MayWork.ShouldBeTrue();
        (await _site.Connect().ImportAsync(file, choice)).Imported.ShouldBe(1);
        (await PollAsync()).MayWork.ShouldBe(choice == ProjectionsOnImport.Deliver);
        (await _site.Connect().ImportAsync(file)).Projections.Stopped.ShouldBeEmpty();
    }

    /// <summary>An order from a backup may have been carried out long ago.</summary>
    private async Task RestoreOrderAsync()
    {
        var before = await ReadPositionAsync();
        await Admin.RequestResumeAsync(Name, await WriteAsync(), default);
        await _site.RestoreAndAcceptAsync("first", _site["first"].SaveBackup());
        (await PollAsync()).Problem!.NeedsDecision.ShouldBeTrue();
        await Admin.RequestResumeAsync(Name, null, default);
        (await PollAsync()).MayWork.ShouldBeTrue();
        (await ReadPositionAsync()).ShouldBe(before);
    }

    /// <summary>A new process trusts another one's claim only after that one has written it again, because it may be dead.</summary>
    private async Task JoinAsync()
    {
        var other = new ProcessClaim("other", [new(0, SliceRange.Count - random.Next(1, 3))], random.Pick("", "", "It fails."));
        foreach (var claim in new[] { other, new("own", [], "") })
        {
            await Store.PutAsync($"{Folder}processes/{claim.Id}", "1");
            await (await OpenAsync()).TryClaimAsync(claim, lease: 0, default);
        }

        (await PollAsync()).Problem.ShouldNotBeNull();
        var coordination = await OpenAsync();
        if (!coordination.IsClaimCurrent(other, lease: 0)) await coordination.TryClaimAsync(other, lease: 0, default);
        ((await PollAsync()).Problem is null).ShouldBe(other.Slices[0] == SliceRange.All && other.Problem.Length == 0);
        (await OpenAsync()).IsClaimCurrent(other, lease: 1).ShouldBeFalse();
        foreach (var key in new[] { "processes/own", "processes/other", "running/own", "running/other" })
            await Store.DeleteAsync(Folder + key);
    }
}
