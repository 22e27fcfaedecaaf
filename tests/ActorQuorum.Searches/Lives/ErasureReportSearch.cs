using ActorQuorum.Commands;
using ActorQuorum.Journals.Ids;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Lives;

/// <summary>
/// An erasure at any feature level meets a running actor, slow members and errors. It reports success only if the id is gone. It waits
/// patiently, reports each wait once, and gives up only for a lasting error.
/// </summary>
internal sealed class ErasureReportSearch(Random random)
{
    private const string Id = "id";

    private readonly JournalSite _site = new(random, random.Next(FeatureLevel.Appends, FeatureLevel.Current)) { Keys = [new("j")] };

    [SearchKind("erasurereports", seeds: 1)]
    public static void Run(ulong seed) => JournalSite.Run(seed, rounds: 40, random => new ErasureReportSearch(random).RunAsync());

    /// <summary>Another erasure finishes first, and the id begins again. Its snapshot must not outlast its events.</summary>
    [SearchKind("doubleerasures", seeds: 1)]
    public static void RunTwoErasures(ulong seed) => JournalSite.Run(seed, rounds: 1, async random =>
    {
        for (var request = 0; ; request++)
        {
            var site = new JournalSite(random) { Keys = [new("events"), new("states")] };
            var state = Enumerable.Range(0, random.Next(1, 20)).ToArray();
            var requestsLeft = request;
            var process = site.Connect(() => requestsLeft-- == 0 ? BeginAgainAsync(site, state) : Task.CompletedTask);
            await JournalSite.SucceedsAsync(process.EraseAsync(Id, default));
            if (site.List("es").Count > 0) (await site.RecoverAsync(Id)).ShouldBe(state);
            if (requestsLeft >= 0) return;
        }
    });

    private static async Task BeginAgainAsync(JournalSite site, int[] state)
    {
        await site.Connect().EraseAsync(Id, default);
        var actor = await site.Connect().StartAsync(Id);
        await actor.PersistAsync(state);
        await actor.SaveAsync(state);
    }

    private async Task RunAsync()
    {
        var actor = await _site.Connect().StartAsync(Id);
        await actor.PersistAsync(1, 2);
        await actor.SaveAsync(actor.State);
        await (random.OneIn(2) ? DisturbAsync(actor) : PurgeAsync());
    }

    /// <summary>Without records, nothing stops the actor. The erasure must then notice what it has stored.</summary>
    private async Task DisturbAsync(ListActor actor)
    {
        var hasStored = false;
        var saves = random.OneIn(2);
        var hook = _site.Overtake(StoreAsync, within: 16);
        var isErased = await JournalSite.SucceedsAsync(_site.Connect(hook).EraseAsync(Id, default));
        if (!hasStored || _site.Level >= FeatureLevel.IdRecords) isErased.ShouldBeTrue();
        if (!isErased) await _site.Connect().EraseAsync(Id, default);
        _site.List("cehnsu").ShouldBeEmpty();

        async Task StoreAsync()
        {
            if (_site.List(saves ? "s" : "h").Count == 0) return;
            hasStored = await JournalSite.SucceedsAsync(saves ? actor.SaveAsync(new int[20]) : actor.PersistAsync(3));
        }
    }

    private async Task PurgeAsync()
    {
        var polls = random.Next(4);
        var error = random.Pick(QuorumError.NoLeader, QuorumError.OutcomeUnknown, QuorumError.Refused);
        var purges = 0;
        var reports = 0;
        _site["first"].PurgeReports = polls;
        _site.OnCommand = (_, command) =>
        {
            Command.TryDecode(command, out var kind, out var request).ShouldBeTrue();
            if (kind == CommandKind.PurgeJournal && JournalPurge.Read(request) is { Revision: 0 } && purges++ == 0)
                throw new QuorumException(error, "the purge has failed");
        };
        var start = Scheduler.Time.GetTimestamp();
        var erasing = new IdEraser(_site.Connect().Journal, Id) { OnWaiting = (_, _) => reports++ }.EraseAsync(true, default);
        var works = error != QuorumError.Refused && _site.Level >= FeatureLevel.JournalClusters;
        (await JournalSite.SucceedsAsync(erasing)).ShouldBe(works);
        _site.List("acehnstu").ShouldBeEmpty();
        if (!works) return;
        purges.ShouldBe(2);
        reports.ShouldBe(Math.Min(1, polls));
        Scheduler.Time.GetElapsedTime(start).TotalSeconds.ShouldBeGreaterThan(0.1 * polls);
    }
}
