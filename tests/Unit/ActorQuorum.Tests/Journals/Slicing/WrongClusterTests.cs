using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Tests.Journals.Slicing;

/// <summary>The id of these tests has events 1 and 2 in the first cluster, and event 3 in cluster b.</summary>
public sealed class WrongClusterTests : IAsyncLifetime
{
    private static readonly string s_id = FakeJournalClusters.LateId;

    private readonly FakeJournalClusters _fixture = DiskJournalCluster.CreateClusters();
    private FakeJournalCluster _beforeGrowth = null!;
    private JournalProcess _running = null!;
    private string _stayingId = null!;

    public async Task InitializeAsync()
    {
        _running = _fixture.Start();
        await _running.WriteAsync(s_id, 1);
        _beforeGrowth = _fixture["first"].Copy(clusterId: 77);
        await _running.WriteAsync(s_id, 2);
        _stayingId = FakeJournalClusters.FindId(await _fixture.AddAsync("b"), "first");
        await _running.WriteAsync(s_id, 3);
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [Fact]
    public async Task The_requests_of_an_old_package_are_refused_but_tools_read_all_keys()
    {
        var (store, keys, id) = (_fixture.Open("first"), TestEvents.Keys, KeyName.Of(s_id));
        var byTransaction = new TxnRequest
        {
            Compare = { Txn.ModifiedBefore(keys.LastWrite, long.MaxValue) }, Success = { Txn.Put(keys.LastWrite, PackedWriter.Empty) },
        };
        var snapshot = new TxnRequest
        {
            Compare = { StoreCondition.ModifiedAt(keys.Snapshot(id, 2), 0) }, Success = { Txn.Put(keys.Snapshot(id, 2), ByteString.Empty) },
        };

        Task[] requests =
        [
            store.CommitAsync(byTransaction, default),
            TestEvents.StoreAsync(store, JournalProcess.Record(s_id, 3)),
            store.CommitAsync(snapshot, default),
            store.GetAsync(keys.Head(id).Memory),
            store.GetAsync(keys.LastWrite.Memory),
            store.RangeAsync(new RangeRequest { Key = keys.Eras, RangeEnd = PersistenceKeys.After(keys.LastWrite) }, default),
            store.RangeAsync(
                new RangeRequest { Key = keys.Snapshot(id, 9), RangeEnd = PersistenceKeys.After(keys.Snapshot(id, 0)) }, default),
        ];

        foreach (var request in requests) (await Should.ThrowAsync<QuorumException>(request)).Message.ShouldContain("several clusters");
        (await store.RangeAsync(StoreRange.StartingWith("akka-persistence/actorquorum/h"))).Count.ShouldBe(1);
    }

    [Fact]
    public async Task Swapped_clusters_are_named()
    {
        (_fixture["first"], _fixture["b"]) = (_fixture["b"], _fixture["first"]);

        await AllShouldFailAsync("cluster 'b' is swapped: its endpoints lead to cluster 'first'");
    }

    [Fact]
    public async Task An_empty_cluster_in_the_place_of_another_is_named()
    {
        _fixture["b"] = new DiskJournalCluster(_fixture["b"].ClusterId);

        await AllShouldFailAsync("cluster 'b' holds no part of the journal");
        await _running.WriteAsync(_stayingId, 1);
    }

    [Fact]
    public async Task A_cluster_of_another_journal_is_named()
    {
        var other = DiskJournalCluster.CreateClusters();
        await other.AddAsync("b");
        _fixture["b"] = other["b"];

        await AllShouldFailAsync("cluster 'b' belongs to another journal");
    }

    [Fact]
    public async Task A_cluster_that_neither_the_setup_nor_the_map_can_reach_is_named()
    {
        var links = new ClusterConnections(new Dictionary<string, QuorumStore> { ["first"] = _fixture.Open("first") });
        var process = new JournalProcess(new(links, TestEvents.Keys));

        (await FailAsync(process.RecoverAsync(s_id))).ShouldStartWith("cluster 'b': it is missing in this application's setup");
        await process.WriteAsync(_stayingId, 1);
    }

    [Fact]
    public async Task Clusters_that_are_swapped_before_the_journal_grows_are_noticed()
    {
        _fixture["first"] = new DiskJournalCluster();
        _fixture["b"] = _beforeGrowth;

        (await FailAsync(_fixture.Start("b").RecoverAsync(s_id))).ShouldStartWith("cluster 'b' has data with the key prefix");
    }

    [Fact]
    public async Task A_restored_cluster_serves_once_it_is_accepted_and_a_projection_can_resume()
    {
        var backup = _fixture["b"].Copy(clusterId: 88);
        await _running.WriteAsync(s_id, 4);
        var offset = (await _running.QueryAsync())[^1].OffsetText;
        _fixture["b"] = backup;
        await AllShouldFailAsync("cluster 'b' was restored");

        await _fixture.AcceptAsync("b");

        (await FailAsync(_running.WriteAsync(s_id, 5))).ShouldContain("would leave a gap");
        (await _running.RecoverAsync(s_id)).ShouldBe([1, 2, 3]);
        await _running.WriteAsync(s_id, 4, count: 2);
        var unknown = await Should.ThrowAsync<UnknownOffsetException>(() => _running.QueryAsync(offset));
        unknown.Message.ShouldStartWith("The cluster 'b' has not issued");
        (await _running.QueryAsync(unknown.ResumeText!)).Select(found => found.Event.SequenceNr).ShouldBe([4, 5]);
    }

    [Fact]
    public async Task A_restore_that_undoes_a_seal_gets_it_back_and_the_lost_events_are_named()
    {
        _fixture["first"] = _beforeGrowth;
        (await FailAsync(_fixture.Start("b").RecoverAsync(s_id))).ShouldStartWith("cluster 'first' holds no part");
        (await FailAsync(_running.WriteAsync(_stayingId, 1))).ShouldStartWith("cluster 'first' holds no part");

        await _fixture.AcceptAsync("first", "b");

        await Should.ThrowAsync<QuorumException>(TestEvents.StoreAsync(_fixture.Open("first"), JournalProcess.Record(s_id, 2)));
        await _running.WriteAsync(_stayingId, 1);
        (await FailAsync(_fixture.Start().RecoverAsync(s_id))).ShouldStartWith("cluster 'first' lacks the events 2 to 2");
        (await _fixture.Start().RecoverAsync(s_id, from: 3)).ShouldBe([3]);
    }

    [Fact]
    public async Task A_lost_replacement_names_each_cluster_that_could_have_had_it()
    {
        await _fixture.AddAsync("c", relieves: "b");
        var backup = _fixture["c"].Copy(clusterId: 88);
        await _running.WriteAsync(s_id, 4);
        await _running.DeleteAsync(s_id, 2);

        _fixture["c"] = backup;
        await _fixture.AcceptAsync("c");

        (await FailAsync(_running.RecoverAsync(s_id))).ShouldStartWith("cluster 'c' or 'b' was restored to a time before this ID deleted");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_recovery_fails_if_a_restore_has_lost_what_replaced_the_deleted_events(bool isBackupLater)
    {
        var backup = _fixture["b"].Copy(clusterId: 88);
        await _running.DeleteAsync(s_id, 2);
        (await _running.RecoverAsync(s_id)).ShouldBe([3]);

        _fixture["b"] = isBackupLater ? _fixture["b"].Copy(clusterId: 88) : backup;
        await _fixture.AcceptAsync("b");

        (await _running.RecoverAsync(s_id, from: 3)).ShouldBe([3]);
        if (isBackupLater) (await _running.RecoverAsync(s_id)).ShouldBe([3]);
        else (await FailAsync(_running.RecoverAsync(s_id))).ShouldStartWith("cluster 'b' was restored to a time before this ID deleted");
    }

    [Fact]
    public async Task While_a_cluster_is_down_the_others_serve_also_a_process_that_starts()
    {
        _fixture.OnRequest = endpoint => _ = endpoint != "first" ? 0 : throw new QuorumException(QuorumError.NoLeader, "no quorum");
        var process = _fixture.Start("b");

        (await process.RecoverAsync(s_id, from: 3)).ShouldBe([3]);
        await process.WriteAsync(s_id, 4);
        (await FailAsync(process.RecoverAsync(_stayingId))).ShouldBe("cluster 'first': no quorum");
    }

    [Fact]
    public async Task Recoveries_do_not_wait_for_a_cluster_while_a_probe_does()
    {
        var probe = new TaskCompletionSource();
        var gate = new OutageCircuitBreaker(() => probe.Task);
        gate.OnFailed(new(QuorumError.NoSpace, "full"));
        gate.ThrowIfTripped();

        gate.OnFailed(new(QuorumError.NoLeader, "no quorum"));

        Should.Throw<QuorumException>(gate.ThrowIfTripped).Message.ShouldBe("no quorum");
        probe.SetResult();
        await Eventually.ShouldBeAsync(() => Xunit.Record.Exception(gate.ThrowIfTripped) is null, "the gate opens");
    }

    private static async Task<string> FailAsync(Task request) => (await Should.ThrowAsync<QuorumException>(request)).Message;

    private async Task AllShouldFailAsync(string error)
    {
        foreach (var process in new[] { _running, _fixture.Start(), _fixture.Start("b") })
        {
            (await FailAsync(process.RecoverAsync(s_id))).ShouldStartWith(error);
            (await FailAsync(process.WriteAsync(s_id, 4))).ShouldStartWith(error);
            await FailAsync(process.QueryAsync());
        }
    }
}
