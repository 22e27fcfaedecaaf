using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Exports;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.JournalReaders.VirtualTime;

namespace ActorQuorum.PropertyTests.JournalReaders;

/// <summary>
/// Gives a projection any combination of problems. Its status must name exactly those problems, and reports, commands and imports may
/// change only their own fields.
/// </summary>
internal sealed class ProjectionStatusProperties(Random random)
{
    private const string Folder = "akka-projections/p/";

    // The IDs of Raft clusters. The offsets can have been restored from Former, and before that from Oldest.
    private const long Own = 1;
    private const long Former = 50;
    private const long Oldest = 60;
    private const long Foreign = 70;

    private readonly FakeJournal _site = new(random) { Keys = [new("j")] };
    private readonly List<ProjectionProblem> _log = [];
    private readonly long _source = random.Pick(Own, Own, Own, Own, Former, 0);
    private Task _held = Task.CompletedTask;
    private ProjectionRegistration _given = null!;

    private ProjectionSettings Plan => field ??= new("p", _site.Connect(() => _held).Journal, _site.Open("first"), "t", null!)
    {
        Failed = _log.Add,
    };

    private ProjectionStatus Status => field ??= new(Plan, new(Plan, () => { }), "own");

    private JournalClusterClient Part => Plan.Journal.Topology!.Clusters[0];

    [PropertyTest("projection-status", seeds: 1)]
    public static void The_status_names_exactly_the_problems_of_a_projection(ulong seed) =>
        FakeJournal.Run(seed, rounds: 700, random => new ProjectionStatusProperties(random).RunAsync());

    private async Task RunAsync()
    {
        await Plan.Store.PutAsync($"{Folder}source", $"j {_source} 0 {Oldest}");
        await Plan.Store.PutAsync($"{Folder}processes/own", "1");
        await Plan.Store.PutAsync($"{Folder}running/own", $"0-1023\n{random.Pick("", "It has failed.")}");
        if (random.OneIn(25))
        {
            await RefuseAsync();
            return;
        }

        _given = await ChangeAsync(stored => stored with
        {
            StopReason = random.OneIn(3) ? random.Pick(Enum.GetValues<StopReason>()) : StopReason.None, IsIdle = random.OneIn(2),
            ResumeRequestId = 7, ResumeRaftClusterId = random.Pick(0, 0, 0, Own, Former), ResumeFrom = JournalPosition.Start, Skipped = [3],
            AcceptedLosses = random.Pick(0, 0, -1), HasQuery = random.OneIn(2),
            OffsetsRaftClusterId = random.Pick(0, Own, _source, Oldest, Foreign),
            Defects = (ReadModelDefects)random.Pick(0, 0, 0, 1, 2, 4, 7),
            Subscription = new(random.Pick("t", "t", "t", "u", null), random.Pick(0, 999, 999), ProjectionSlot.At(random.Pick(0, 5))),
        });
        await random.Pick<Func<Task>>(JudgeAsync, JudgeAsync, ReportAsync, OrderAsync, ImportAsync)();
    }

    private Task<ProjectionRegistration> ReadAsync() => ProjectionRegistration.ReadAsync(Part, "p", default);

    private async Task<ProjectionRegistration> ChangeAsync(Func<ProjectionRegistration, ProjectionRegistration> change)
    {
        await ProjectionRegistration.ChangeAsync(Part, "p", change, default);
        return await ReadAsync();
    }

    private async Task PollAsync(bool reports)
    {
        var coordination = await ProjectionCoordination.ReadAsync(Plan.Store, Folder, default);
        Status.OnRead(coordination, clusterCount: 1);
        var poller = Status.Pollers[0];
        _held = PassAsync(0.001);
        poller.Poll(coordination, reports, default);
        var round = poller.CurrentPoll;
        poller.Poll(coordination, reports, default);
        (poller.CurrentPoll == round).ShouldBeTrue("one round runs at a time");
        await round;
    }

    private async Task JudgeAsync()
    {
        var before = _site.Revisions;
        await PollAsync(reports: false);
        _site.Revisions.ShouldBe(before);
        var isRestored = _given.HasResumeRequest ? _given.ResumeRaftClusterId != Own : _source != Own;
        var isHalted = _given.StopReason != StopReason.None || isRestored;
        var hasOtherQuery = _given.HasQuery && _given.Subscription.Tag != Plan.Tag;
        var isLogged = isHalted || hasOtherQuery || _given.HasGap || _given.Defects != ReadModelDefects.None
            || _given.OffsetsRaftClusterId == Foreign;
        Names("does no work").ShouldBe(hasOtherQuery);
        Status.MayWork.ShouldBe(!isHalted && !hasOtherQuery && !_given.HasResumeRequest);
        (Status.Problem is not null).ShouldBe(isLogged || _given.HasResumeRequest);
        Names("AcceptsDeletedEvents").ShouldBe(_given.Defects.HasFlag(ReadModelDefects.LacksDeletedEvents));
        Names("another store").ShouldBe(_given.OffsetsRaftClusterId == Foreign);
        Names("lacks deleted events").ShouldBe(_given.HasGap);
        Names("new position").ShouldBe(_given.HasResumeRequest);
        Names("query has changed").ShouldBe(_given.Defects.HasFlag(ReadModelDefects.ChangedQuery));
        Names("erased before").ShouldBe(_given.Defects.HasFlag(ReadModelDefects.MissedErasedEvents));
        Names("Another journal").ShouldBe(_source == 0 && !_given.HasResumeRequest);
        Names("projections p --key-prefix j").ShouldBe(isLogged);
        (Status.OwnProblem?.NeedsDecision == true).ShouldBe(isHalted || hasOtherQuery);

        for (var count = random.Next(1, 3); count > 0; count--) Status.OnSucceeded();
        _log.Count.ShouldBe(isLogged ? 1 : 0);
        _log.Clear();
        for (var count = random.Next(1, 3); count > 0; count--) Status.OnFailed(new IOException("it is down"));
        Names("it is down").ShouldBeTrue();
        _log.Count.ShouldBe(1);
        Status.OnSucceeded();
        _log.Count.ShouldBe(isLogged ? 2 : 1);

        bool Names(string words) => Status.Problem?.Text.Contains(words, StringComparison.Ordinal) == true;
    }

    private async Task ReportAsync()
    {
        // A process without a claim has version 0.11, and may be working.
        var isIdle = !random.OneIn(3);
        await Plan.Store.PutAsync($"{Folder}running/own", "\n");
        if (!isIdle) await Plan.Store.PutAsync($"{Folder}processes/old", "1");
        var before = _site.Revisions;
        var isOther = _given.OffsetsRaftClusterId == Foreign || (_given.HasQuery && _given.Subscription.Tag != Plan.Tag);
        await PollAsync(reports: random.OneIn(2) && isOther);
        _site.Revisions.ShouldBe(before, "only the reporter of the registered store and query writes");
        if (isOther) return;

        await PollAsync(reports: true);
        var stored = await ReadAsync();
        var isCarriedOut = _given.ResumeRaftClusterId == Own && isIdle;
        var isReported = !_given.HasResumeRequest && _given.StopReason != StopReason.Removed;
        Status.Pollers[0].Latest!.ResumeRaftClusterId.ShouldBe(isCarriedOut ? 0 : _given.ResumeRaftClusterId);
        stored.OffsetsRaftClusterId.ShouldBe(isCarriedOut || (isReported && _source == Own) ? Own : _given.OffsetsRaftClusterId);
        stored.Subscription.MaxKeptBytes.ShouldBe(isCarriedOut || isReported ? Plan.MaxKeptBytes : _given.Subscription.MaxKeptBytes);
        (stored.HasQuery, stored.Subscription.Tag)
            .ShouldBe(isCarriedOut || isReported ? (true, Plan.Tag) : (_given.HasQuery, _given.Subscription.Tag));
        if (!_given.HasResumeRequest) stored.IsIdle.ShouldBe(isIdle);
    }

    private async Task OrderAsync()
    {
        var admin = new ProjectionAdmin(Plan.Journal);
        var target = random.Pick(null, null, JournalPosition.Start, await admin.FindEndAsync(default));
        await admin.RequestResumeAsync("p", target, default);
        var stored = await ReadAsync();
        stored.HasGap.ShouldBe(_given.HasGap && target is null && _given.StopReason != StopReason.None);
        (stored.Subscription.Tag, stored.Subscription.MaxKeptBytes)
            .ShouldBe((_given.Subscription.Tag, _given.Subscription.MaxKeptBytes > 0 ? 999L : 64L << 20));
        stored.Skipped.Count.ShouldBe(ReferenceEquals(target, JournalPosition.Start) ? 0 : 1);
    }

    /// <summary>Only new events of its query concern a projection that has read, and only a new ID can lack its first events.</summary>
    private async Task ImportAsync()
    {
        var first = random.Next(1, 3);
        var events = Enumerable.Range(first, random.Next(3))
            .Select(number => ListActor.ToEvent(number, 0, "w") with { Tags = [random.Pick("t", "u")] }).ToList();
        List<ExportItem> file = [.. events.Select(next => new ExportedEvent(new(0, "a", next)))];
        var known = Math.Min(random.Pick(0, 0, 1), file.Count);
        await _site.Connect().ImportAsync(file[..known], ProjectionsOnImport.Deliver);
        await ChangeAsync(_ => _given);
        if (first > 1 && file.Count == 0) file.Add(new ExportTrailer("a", new(1, WriterHash: 0), NeedsSnapshot: false, Checksum: 0));
        var choice = random.Pick(Enum.GetValues<ProjectionsOnImport>());
        var isRegistered = _given.Subscription.MaxKeptBytes > 0;
        var hasRead = (await ProjectionProgress.ReadAsync(Plan.Journal, _given, default)).Subscription.Positions[0].Offset > 0;
        var isConcerned = isRegistered && hasRead && events.Skip(known)
            .Any(next => next.Tags[0] == (_given.Subscription.Tag ?? next.Tags[0]));
        var isRejected = isConcerned && choice == ProjectionsOnImport.Reject;
        await _site.Connect().ImportAsync(file, choice).ShouldSucceedIfAsync(!isRejected);
        var stored = await ReadAsync();
        var stops = isConcerned && choice == ProjectionsOnImport.Stop && _given.StopReason != StopReason.Removed;
        var lacksEvents = isRegistered && !isRejected && first > 1 && known == 0;
        (stored.StopReason, stored.Defects)
            .ShouldBe((stops ? StopReason.AfterImport : _given.StopReason,
                _given.Defects | (lacksEvents ? ReadModelDefects.LacksDeletedEvents : 0)));
    }

    /// <summary>Only a cluster that rejects the first registration gets a pause of ten seconds.</summary>
    private async Task RefuseAsync()
    {
        var exists = random.OneIn(3);
        if (exists) await ChangeAsync(stored => stored with { ResumeRequestId = 7 });
        var error = random.Pick(QuorumError.Refused, QuorumError.NoLeader);
        _site.OnCommand = (_, _) => throw new QuorumException(error, "no");
        await PollAsync(reports: true);
        Status.Problem.ShouldNotBeNull().Text.ShouldContain(exists ? "journal fails" : "not registered");
        _site.OnCommand = null;
        var seconds = random.Pick(0, 1, 11);
        await PassAsync(seconds);
        await PollAsync(reports: true);
        var pauses = !exists && error == QuorumError.Refused && seconds < 10;
        (Status.Pollers[0].Problem is null, Status.Pollers[0].Latest!.Exists).ShouldBe((!pauses, !pauses));
    }
}
