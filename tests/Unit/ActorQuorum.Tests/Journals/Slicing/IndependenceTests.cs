using ActorQuorum.Commands;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Stores;
using Xunit.Abstractions;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>Once a move has settled, a former cluster is asked only for what it really has.</summary>
public sealed class IndependenceTests(ITestOutputHelper output) : ActorsFixture
{
    [Fact]
    public async Task The_first_of_four_clusters_gets_about_a_quarter_of_the_requests_for_new_ids()
    {
        var alone = await CountAsync("alone");
        foreach (var name in new[] { "b", "c", "d" })
        {
            await Rig.AddAsync(name);
            await Rig.Start().WriteAllAsync(Enumerable.Range(0, 20).Select(i => $"{name}-{i}"), 1);
        }

        var shared = await CountAsync("shared");

        output.WriteLine($"one cluster: {alone["first"]}; four: {string.Join(", ", shared)}");
        alone["first"].ShouldBe(3 * 500);
        ((double)shared["first"] / alone["first"]).ShouldBeLessThanOrEqualTo(0.3);

        async Task<Dictionary<string, int>> CountAsync(string prefix)
        {
            var process = Connect();
            Rig.Requests.Clear();
            for (var i = 0; i < 500; i++) await (await SimulatedActor.RecoverAsync(process, $"{prefix}-{i}")).PersistAsync([1]);
            return new(Rig.Requests);
        }
    }

    [Fact]
    public async Task On_one_cluster_a_snapshot_with_its_deletes_and_a_recovery_have_a_budget()
    {
        var actor = await PersistAsync(1, 2);
        await actor.SnapshotAsync(keptEvents: null);
        await actor.PersistAsync([1, 2, 3]);
        Rig.Requests.Clear();

        await actor.SnapshotAsync(keptEvents: 0);
        await actor.PersistAsync([1, 2, 3, 4]);
        await RecoverAsync();

        // Two to save, two to delete a snapshot, three to delete events, one to append, and three to recover.
        Rig.Requests["first"].ShouldBe(11);
    }

    [Fact]
    public async Task A_new_id_lives_while_the_first_cluster_is_down()
    {
        await Rig.Start().WriteAsync("other", 1);
        await Rig.AddAsync("b");
        StopFirst();

        var actor = await SimulatedActor.RecoverAsync(Connect("b"), Id);
        await actor.PersistAsync([1, 2]);
        await actor.SnapshotAsync(keptEvents: 1);
        await new SnapshotDeleter(Connect("b").Snapshots, Id, actor: null).DeleteAsync(new(0, 1, default, DateTime.MaxValue), default);

        (await SimulatedActor.RecoverAsync(Connect("b"), Id)).State.ShouldBe([1, 2]);
    }

    [Fact]
    public async Task An_old_id_needs_its_former_cluster_only_until_it_has_deleted_what_is_there()
    {
        await (await PersistAsync(1, 2)).SnapshotAsync(keptEvents: null);
        await Rig.AddAsync("b");
        await (await PersistAsync(3)).SnapshotAsync(keptEvents: 0);
        StopFirst();

        var actor = await SimulatedActor.RecoverAsync(Connect("b"), Id);
        await actor.PersistAsync([1, 2, 3, 4]);
        await actor.SnapshotAsync(keptEvents: 0);

        (await SimulatedActor.RecoverAsync(Connect("b"), Id)).State.ShouldBe([1, 2, 3, 4]);
    }

    [Fact]
    public async Task A_journal_that_has_grown_without_records_converts_under_a_running_actor()
    {
        Rig["first"].Level = Rig["b"].Level = FeatureLevel.IdRecords - 1;
        var actor = await PersistAsync(1, 2, 3);
        await actor.SnapshotAsync(keptEvents: 1);
        var fresh = FakeJournalClusters.FindId(await Rig.AddAsync("b"), "b");
        await actor.PersistAsync([1, 2, 3, 4]);

        Rig["first"].Level = Rig["b"].Level = FeatureLevel.Current;
        await new IdRecordMover(Connect().Journal).CompleteMovesAsync(default);
        await actor.PersistAsync([1, 2, 3, 4, 5]);

        (await RecoverAsync()).ShouldBe([1, 2, 3, 4, 5]);
        (await Rig.Start().Reader.FindAsync(KeyName.Of(Id), default)).Record.ShouldSatisfyAllConditions(
            record => record.DeletedTo.ShouldBe(2), record => record.NeedsSnapshot.ShouldBeTrue());
        StopFirst();
        (await SimulatedActor.RecoverAsync(Connect("b"), fresh)).State.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_move_changes_the_former_head_so_that_a_live_query_of_version_0_9_reads_again()
    {
        await PersistAsync(1);
        var heads = StoreRange.StartingWith(TestEvents.Keys.Key('h').Memory);
        var before = (await Rig.Open("first").RangeAsync(heads)).Entries.Single();

        await Rig.AddAsync("b");

        (await Rig.Open("first").RangeAsync(heads)).Entries.Single().ModRevision.ShouldBeGreaterThan(before.ModRevision);
    }

    [Fact]
    public async Task A_running_program_finds_a_cluster_at_its_accepted_address()
    {
        await Rig.AddAsync("b");
        var running = Rig.Start();
        await running.WriteAsync(Id, 1);
        Rig["moved"] = SaveBackup("b");
        Rig.OnRequest = endpoint => _ = endpoint != "b" ? 0 : throw new QuorumException(QuorumError.NoLeader, "it is gone");
        Dictionary<string, QuorumStore> named = new() { ["first"] = Rig.Open("first"), ["b"] = Rig.Open("moved") };

        await new JournalGrowth(new(new(named), Keys[0]) { AcceptsAnyMap = true }).AcceptAsync("b", "moved", default);

        await FailAsync(running.WriteAsync(Id, 2));
        await Eventually.ShouldBeAsync(
            () => running.Router.Topology!.Clusters[1].MapEntry.Endpoints == "moved", "the program has the new map");
        await running.WriteAsync(Id, 2);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Reads_that_crowd_before_a_silent_cluster_fail_before_their_timeout()
    {
        var gate = new OutageCircuitBreaker(() => Task.CompletedTask);
        var silence = new TaskCompletionSource<CommandResult>();

        var reads = Enumerable.Range(0, 33).Select(_ => gate.WaitAsync(silence.Task)).ToList();

        (await FailAsync(reads[^1].InTime())).ShouldContain("not responded to a read");
        reads.Count(read => read.IsCompleted).ShouldBe(1);
    }
}
