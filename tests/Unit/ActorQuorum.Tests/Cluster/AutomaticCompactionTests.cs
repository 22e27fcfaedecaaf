using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Tests.Cluster;

public sealed class AutomaticCompactionTests
{
    private static readonly TimeSpan s_maxAge = TimeSpan.FromSeconds(10);

    private readonly SimulatedCluster _cluster = new(3, seed: 15, node => node with
    {
        Compaction = new() { MaxAge = s_maxAge }, Limits = node.Limits with { WriteSessionTime = s_maxAge },
    });

    [Fact]
    public void Old_revisions_are_compacted_and_an_idle_cluster_writes_nothing()
    {
        _cluster.RunUntilLeader();
        WriteFor(seconds: 20);
        var revision = _cluster.Leader!.Revision;
        _cluster.RunFor(2 * s_maxAge);
        _cluster.RunUntilConverged();
        foreach (var node in _cluster.Nodes) node.CompactedRevision.ShouldBe(revision, "only the latest revision is left");

        var entries = _cluster.Committed;
        _cluster.RunFor(10 * s_maxAge);
        _cluster.Committed.ShouldBe(entries);
    }

    [Fact]
    public void A_new_leader_neither_skips_nor_repeats_a_compaction()
    {
        var leader = _cluster.RunUntilLeader();
        for (var i = 0; i < 6; i++)
        {
            WriteFor(seconds: 5);
            _cluster.Crash(leader);
            var next = _cluster.RunUntilLeader();
            _cluster.Restart(leader);
            leader = next;
        }

        _cluster.RunUntilConverged();
        var compacted = GetCompactedRevisions();
        compacted.Length.ShouldBeInRange(5, 31, "each compaction covers at least a tenth of the maximum age");
        compacted.ShouldBeInOrder(SortDirection.Ascending);
        compacted.ShouldBeUnique();
        foreach (var node in _cluster.Nodes) node.CompactedRevision.ShouldBe(compacted[^1]);
    }

    private void WriteFor(int seconds)
    {
        for (var i = 0; i < 2 * seconds; i++)
        {
            var put = _cluster.Put(_cluster.Leader!, "key", $"{i}");
            _cluster.RunUntil(() => put.IsEnded, "the write completes");
            _cluster.RunFor(TimeSpan.FromSeconds(0.5));
        }
    }

    private long[] GetCompactedRevisions() =>
    [
        .. _cluster.Invariants.Committed.Entries.Select(committed => committed.Entry).Where(entry => entry.Kind == EntryKind.Command)
            .Select(entry => Command.TryDecode(entry.Payload, out var kind, out var request) && kind == CommandKind.Compact
                ? ActorQuorum.Etcd.CompactionRequest.Parser.ParseFrom(request.Span).Revision : 0)
            .Where(revision => revision > 0),
    ];
}
