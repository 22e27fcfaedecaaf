using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;

namespace ActorQuorum.Tests.Storage;

/// <summary>A wrong state of a log store fails at once, and names what is wrong.</summary>
public sealed class LogStoreInvariantTests
{
    [Fact]
    public void The_log_in_memory_ends_where_the_core_expects()
    {
        using var log = new MemoryLog();
        var afterGap = new PersistRequest(0, null, 0, [new(2, 1, EntryKind.Command, default)], LastIndex: 2, 0, 1, []);

        ShouldViolate(() => log.Write([afterGap]), "ends at entry 1, but the Raft core's log at 2");
    }

    [Fact]
    public void An_offset_never_overflows_into_the_segment_number() =>
        ShouldViolate(() => new EntryPositions().Add(index: 1, segment: 1, offset: 1L << 31), "beyond the largest log segment");

    [Fact]
    public void Segments_are_deleted_only_while_exactly_the_last_is_open()
    {
        var segments = new LogSegments("log");
        Dictionary<int, GroupLogState> tails = [];
        segments.Begin(1, tails);
        segments.Begin(2, tails);

        ShouldViolate(() => segments.TakeUnneeded(tails), "0 of the log's 2 segments are closed");
    }

    private static void ShouldViolate(Action action, string message) =>
        Should.Throw<InvariantViolationException>(action).Message.ShouldContain(message);
}
