using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Raft.Replication;

/// <summary>A wrong use of the log fails at once, and names what is wrong.</summary>
public sealed class LogInvariantTests
{
    private static readonly LogBase s_base = new(5, 1, IsReset: false);

    private readonly RaftLog _log = new([CreateEntry(6), CreateEntry(7)], s_base);

    [Fact]
    public void Recovered_entries_must_follow_the_base() =>
        ShouldViolate(() => _ = new RaftLog([CreateEntry(7)], s_base), "do not follow entry 5");

    [Theory]
    [InlineData(4)]
    [InlineData(8)]
    public void An_index_outside_the_log_has_no_term(long index) =>
        ShouldViolate(() => _log.TermAt(index), $"entry {index} is not in the log, which has the entries 6 to 7");

    [Fact]
    public void A_compacted_entry_cannot_be_truncated() => ShouldViolate(() => _log.TruncateFrom(5), "cannot truncate from entry 5");

    [Fact]
    public void An_older_snapshot_cannot_replace_the_log() => ShouldViolate(() => _log.Reset(4, 1), "newer one up to entry 5");

    [Fact]
    public void Storage_can_acknowledge_a_missing_entry_only_after_a_truncation()
    {
        ShouldViolate(() => _log.Acknowledge(8, _log.Generation), "acknowledged entry 8");

        _log.TruncateFrom(7);
        _log.Acknowledge(7, _log.Generation - 1);

        _log.DurableIndex.ShouldBe(6);
    }

    [Fact]
    public void A_cursor_cannot_request_a_compacted_entry() =>
        ShouldViolate(() => new LogCursor(MemberId.None).Take(_log, 5, 7, long.MaxValue, []), "the entries 5 to 7 were requested");

    [Fact]
    public void A_cursor_needs_consecutive_entries() =>
        ShouldViolate(() => new LogCursor(MemberId.None).OnRead([CreateEntry(6), CreateEntry(8)]), "are not consecutive");

    [Fact]
    public void Configurations_stay_ordered_and_a_compacted_one_is_never_truncated()
    {
        var history = new MembershipHistory(Membership.Empty);
        var configuration = new Entry(3, 1, EntryKind.Configuration, new Membership(CoreCluster.View(3)).Encode());
        history.Appended(configuration);
        history.CompactedTo(3);

        ShouldViolate(() => history.Appended(configuration), "was appended after the one at 3");
        ShouldViolate(() => history.TruncatedFrom(3), "committed configuration at entry 3");
    }

    private static Entry CreateEntry(long index) => new(index, 1, EntryKind.Command, new byte[1]);

    private static void ShouldViolate(Action action, string message) =>
        Should.Throw<InvariantViolationException>(action).Message.ShouldContain(message);
}
