using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class ReplicationBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Core = "src/ActorQuorum.Core/Raft/RaftCore.cs";
    private const string Commitment = "src/ActorQuorum.Core/Raft/RaftCore.Commitment.cs";
    private const string Leadership = "src/ActorQuorum.Core/Raft/RaftCore.Leadership.cs";
    private const string Log = "src/ActorQuorum.Core/Raft/Log/RaftLog.cs";
    private const string Progress = "src/ActorQuorum.Core/Raft/Progress.cs";
    private const string Replication = "src/ActorQuorum.Core/Raft/RaftCore.Replication.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new("old-term entry committed by counting",
            new Edit(Commitment, "index <= CommitIndex || _log.TermAt(index) != Term", "index <= CommitIndex")),
        new("leader counts itself before its fsync", new Edit(Commitment, "0 : _log.DurableIndex;", "0 : _log.LastIndex;")),
        new("acknowledgement before fsync",
            new Edit(Replication,
                "if (_verifiedIndex <= _log.DurableIndex) Send(reply); else SendOnceDurable(reply);",
                "Send(reply);")),
        new Mutant("acknowledgement of entries that were not verified",
            new Edit(Replication, "_verifiedIndex = Math.Max(_verifiedIndex, last);", "_verifiedIndex = _log.LastIndex;"))
            with { Faults = ["Partition", "Crash"] },
        new("conflicting entry kept",
            new Edit(Replication,
                "if (entry.Index <= _log.LastIndex) Truncate(entry.Index);",
                "if (entry.Index <= _log.LastIndex) continue;")),

        // The kept successors get the new term too. Otherwise decreasing terms in the log would reveal the bug immediately.
        new("conflicting entry overwritten, its successors kept",
            new Edit(Replication,
                "if (entry.Index <= _log.LastIndex) Truncate(entry.Index); _log.Append(entry);",
                "var kept = new List<Entry>(); for (var index = entry.Index + 1; index <= _log.LastIndex; index++) "
                + "if (_log.TermAt(index) >= entry.Term) kept.Add(_log[index]); "
                + "else kept.Add(_log[index] with { Term = entry.Term }); if (entry.Index <= _log.LastIndex) Truncate(entry.Index); "
                + "_log.Append(entry); foreach (var old in kept) _log.Append(old);")),
        new("truncation not persisted", new Edit(Log, "_truncatedFrom = index;", "")),
        new Mutant("commit index beyond the last matching entry",
            new Edit(Replication,
                "Commit(Math.Min(append.CommitIndex, last));",
                "Commit(Math.Min(append.CommitIndex, _log.LastIndex));"))
            with { Faults = ["Partition", "Crash"] },

        // Neither edit has any effect without the other.
        new("heartbeat commits unverified entries",
            new Edit(Leadership, "Math.Min(CommitIndex, follower.MatchIndex)", "CommitIndex"),
            new Edit(Leadership,
                "Commit(Math.Min(heartbeat.CommitIndex, _verifiedIndex));",
                "Commit(Math.Min(heartbeat.CommitIndex, _log.LastIndex));")),
        new("stale storage acknowledgement counted", new Edit(Log, "if (generation == Generation) DurableIndex", "DurableIndex")),
        new("entry applied before it is durable",
            new Edit(Core, "Math.Min(Math.Min(CommitIndex, _log.DurableIndex), AppliedIndex", "Math.Min(CommitIndex, AppliedIndex")),
        new("entries from a stale leader accepted", new Edit(Replication, "if (append.Term < Term)", "if (append.Term < 0)")),
        new("previous entry not compared",
            new Edit(Replication,
                "if (!_log.Matches(append.PreviousIndex, append.PreviousTerm))",
                "if (append.PreviousIndex > _log.LastIndex)")),
        new("previous entry's term not compared", new Edit(Log, "index <= LastIndex && TermAt(index) == term", "index <= LastIndex")),
        new("matching entries truncated",
            new Edit(Replication,
                "if (_log.Matches(entry.Index, entry.Term)) continue; if (entry.Index <= _log.LastIndex) Truncate(entry.Index);",
                "if (_log.Matches(entry.Index, entry.Term) && entry.Index <= CommitIndex) continue; "
                + "if (entry.Index <= _log.LastIndex) Truncate(entry.Index);")),
        new("sent entries treated as acknowledged",
            new Edit(Progress,
                "NextIndex = lastIndex + 1; _inFlight.Enqueue(lastIndex);",
                "NextIndex = lastIndex + 1; MatchIndex = lastIndex; _inFlight.Enqueue(lastIndex);")),
        new("durable index not lowered by a truncation", new Edit(Log, "DurableIndex = Math.Min(DurableIndex, index - 1);", "")),
        new("entry committed once it is sent to all followers",
            new Edit(Commitment,
                "Membership.GetQuorumIndex(GetMatchIndex)",
                "_followers.Length == 0 ? _log.DurableIndex "
                + ": Math.Max(Membership.GetQuorumIndex(GetMatchIndex), _followers.Min(f => f.NextIndex - 1))")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);
}
