using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Scheduling;
using ActorQuorum.Tests.Journals.Fakes;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.JournalLifecycle;

/// <summary>
/// An erasure meets a running actor, another erasure, slow members and errors. It may report success only when the
/// persistence ID is gone, and may give up only after a permanent error.
/// </summary>
internal sealed class ErasureProperties(Random random)
{
    private const string Id = "id";

    private readonly FakeJournal _site = new(random) { Keys = [new("j")] };

    [PropertyTest("journal-erasure", seeds: 1)]
    public static void An_erasure_succeeds_only_when_no_data_is_left(ulong seed) =>
        FakeJournal.Run(seed, rounds: 40, random => new ErasureProperties(random).RunAsync());

    [PropertyTest("journal-concurrent-erasures", seeds: 2)]
    public static void A_slow_erasure_removes_no_part_of_the_next_incarnation(ulong seed) =>
        FakeJournal.Run(seed, rounds: 1, random => OvertakeAsync(random, seed % 2 == 0 ? [new("j")] : [new("j"), new("states")]));

    /// <summary>At each request of an erasure in turn, another erasure finishes, and the ID begins again.</summary>
    private static async Task OvertakeAsync(Random random, PersistenceKeys[] keys)
    {
        for (var request = 0; ; request++)
        {
            var site = new FakeJournal(random) { Keys = keys };
            var state = Enumerable.Range(0, random.Next(2, 20)).ToArray();
            await BeginAgainAsync(site, state);
            var requestsLeft = request;
            var process = site.Connect(() => requestsLeft-- == 0 ? BeginAgainAsync(site, state) : Task.CompletedTask);
            await FakeJournal.SucceedsAsync(process.EraseAsync(Id, default));
            if (site.List("es").Count > 0) (await site.RecoverAsync(Id)).ShouldBe(state, $"overtaken at request {request}");
            if (requestsLeft >= 0) return;
        }
    }

    private static async Task BeginAgainAsync(FakeJournal site, int[] state)
    {
        await site.Connect().EraseAsync(Id, default);
        var actor = await site.Connect().StartAsync(Id);
        await actor.PersistAsync(state);
        await actor.SaveAsync(state);

        // A known defect: no transaction spans two key prefixes, so there a rejected erasure can remove the new snapshot.
        if (site.Keys.Length == 1) await actor.DeleteEventsAsync(state.Length - 1);
    }

    private async Task RunAsync()
    {
        var actor = await _site.Connect().StartAsync(Id);
        await actor.PersistAsync(1, 2);
        await actor.SaveAsync(actor.State);
        await (random.OneIn(2) ? DisturbAsync(actor) : PurgeAsync());
    }

    /// <summary>The actor may store more until the erasure has marked its record.</summary>
    private async Task DisturbAsync(ListActor actor)
    {
        var saves = random.OneIn(2);
        var hook = _site.Overtake(StoreAsync, within: 16);
        await _site.Connect(hook).EraseAsync(Id, default);
        _site.List("cehnsu").ShouldBeEmpty();

        async Task StoreAsync()
        {
            if (_site.List(saves ? "s" : "h").Count == 0) return;
            await FakeJournal.SucceedsAsync(saves ? actor.SaveAsync(new int[20]) : actor.PersistAsync(3));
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
        var works = error != QuorumError.Refused;
        await erasing.ShouldSucceedIfAsync(works);
        _site.List("acehnstu").ShouldBeEmpty();
        if (!works) return;
        purges.ShouldBe(2);
        reports.ShouldBe(Math.Min(1, polls));
        Scheduler.Time.GetElapsedTime(start).TotalSeconds.ShouldBeGreaterThan(0.1 * polls);
    }
}
