using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.Core.Tests.Properties;

/// <summary>
/// Checks the guarantees of Raft (figure 3) and of docs/internals/protocols.md after every turn of every node. Throws if one is violated.
/// </summary>
internal sealed class Invariants
{
    private readonly CoreCluster _cluster;
    private readonly SortedDictionary<long, (MemberId Id, ulong Incarnation)> _leaders = [];
    private readonly Dictionary<long, (Entry Entry, long KnownInTerm)> _committed = [];
    private readonly SortedDictionary<long, long> _readFloors = [];
    private readonly Dictionary<CoreNode, (long Term, long Commit, int Reads, int Roles, Entry[] LeaderLog)> _last = [];
    private readonly SortedDictionary<long, Membership> _configurations = [];

    public Invariants(CoreCluster cluster)
    {
        _cluster = cluster;
        cluster.OnTurnEnded = TurnEnded;
        cluster.OnSent = Sent;
        cluster.OnApplied = Applied;
        cluster.OnInstalled = SnapshotEqualsLog;
    }

    /// <summary>
    /// The number of terms that had a leader. Tests check this because a run that never elects a leader proves nothing.
    /// </summary>
    public int Elections => _leaders.Count;

    /// <summary>The highest index that any node has committed.</summary>
    public long Committed { get; private set; }

    /// <summary>The number of committed joint configurations.</summary>
    public int JointConfigurations { get; private set; }

    public int InstalledSnapshots { get; private set; }

    /// <summary>Checks that an installed snapshot contains exactly the committed entries that it replaces.</summary>
    private void SnapshotEqualsLog(CoreNode node)
    {
        InstalledSnapshots++;
        Check(
            node.Applied.Count == node.Snapshot.Index,
            $"the snapshot of {node.Id} holds {node.Applied.Count} entries up to {node.Snapshot.Index}");
        foreach (var entry in node.Applied)
            if (!_committed.TryGetValue(entry.Index, out var known) || !AreEqual(known.Entry, entry))
                Fail($"the snapshot of {node.Id} differs at {entry.Index}");
        var metadata = SnapshotMetadata.None.After([.. node.Applied]);
        Check(
            node.Snapshot.Membership.Encode().AsSpan().SequenceEqual(metadata.Membership.Encode())
                && node.Snapshot.Founding.AsSpan().SequenceEqual(metadata.Founding.AsSpan()),
            $"the snapshot of {node.Id} has a different configuration from the log");
    }

    public int ReadsConfirmed { get; private set; }

    /// <summary>Records the highest committed index at the start of a read. The read must be confirmed at that index or later.</summary>
    public void ReadBegins(long requestId) => _readFloors[requestId] = Committed;

    /// <summary>Log matching: if two logs have an entry with the same index and term, all earlier entries are equal too.</summary>
    public void LogsMatch()
    {
        foreach (var a in _cluster.Nodes)
        foreach (var b in _cluster.Nodes)
        {
            if (a.Id >= b.Id) continue;
            var common = Math.Min(a.Core.Log.LastIndex, b.Core.Log.LastIndex);
            var baseIndex = Math.Max(a.Core.Log.BaseIndex, b.Core.Log.BaseIndex);
            while (common > baseIndex && a.Core.Log.TermAt(common) != b.Core.Log.TermAt(common)) common--;
            for (; common > baseIndex; common--)
                if (!AreEqual(a.Core.Log[common], b.Core.Log[common])) Fail($"log matching: {a.Id} and {b.Id} differ at {common}");
        }
    }

    private static bool AreEqual(Entry a, Entry b) =>
        (a.Index, a.Term, a.Kind) == (b.Index, b.Term, b.Kind) && a.Payload.Span.SequenceEqual(b.Payload.Span);

    /// <summary>Checks that run for each entry or message use this, so that they format a text only when they fail.</summary>
    private static void Fail(string message) => Check(holds: false, message);

    private static void Check(bool holds, string message)
    {
        if (!holds) throw new InvalidOperationException(message);
    }

    private void TurnEnded(CoreNode node)
    {
        var last = _last.GetValueOrDefault(node, (node.State.Term, 0, 0, 0, []));
        Check(node.Term >= last.Term, $"{node.Id}: the term decreased from {last.Term} to {node.Term}");
        Check(node.CommitIndex >= last.Commit, $"{node.Id}: commit index decreased from {last.Commit} to {node.CommitIndex}");
        CommitsAgree(node, last.Commit);
        ReadsAreFresh(node, last.Reads);
        foreach (var change in node.RoleChanges.Skip(last.Roles)) ElectedByMajority(node, change);
        var log = node.Role == Role.Leader ? CheckLeader(node, last.Term, last.LeaderLog) : [];
        _last[node] = (node.Term, node.CommitIndex, node.Reads.Count, node.RoleChanges.Count, log);
    }

    /// <summary>
    /// Checks election safety, leader append-only and leader completeness. Returns the leader's log for the next check.
    /// </summary>
    private Entry[] CheckLeader(CoreNode node, long lastTerm, Entry[] lastLog)
    {
        var self = (node.Id, node.Options.Incarnation);
        if (!_leaders.TryAdd(node.Term, self)) Check(_leaders[node.Term] == self, $"two leaders in term {node.Term}");
        Check(
            node.State.Term == node.Term && node.State.Vote == node.Id && node.State.Proven,
            $"{node.Id} became the leader before its term was durable");
        foreach (var (index, (entry, knownInTerm)) in _committed)
            if (knownInTerm < node.Term && index > node.Core.Log.BaseIndex
                && (index > node.Core.Log.LastIndex || !AreEqual(node.Core.Log[index], entry)))
                Fail($"leader completeness: {node.Id} won term {node.Term} without entry {index}, committed by term {knownInTerm}");
        foreach (var entry in lastTerm == node.Term ? lastLog : [])
            if (entry.Index > node.Core.Log.BaseIndex
                && (entry.Index > node.Core.Log.LastIndex || !ReferenceEquals(node.Core.Log[entry.Index], entry)))
                Fail($"leader {node.Id} overwrote its log");
        Check(
            node.LogEntries.Count(e => e.Kind == EntryKind.Configuration && e.Index > node.CommitIndex) <= 1
                || node.CommitIndex < GetTermStartIndex(node),
            $"leader {node.Id} has two unfinished membership changes");
        return [.. node.LogEntries];
    }

    /// <summary>
    /// Returns the index of the first entry in the leader's term. Until that entry is committed, the log may contain several
    /// uncommitted configurations from earlier terms.
    /// </summary>
    private static long GetTermStartIndex(CoreNode leader) =>
        leader.LogEntries.FirstOrDefault(e => e.Term == leader.Term)?.Index ?? leader.Core.Log.BaseIndex;

    /// <summary>
    /// Raft §6: checks that a new leader won a majority of the votes. Joint consensus requires a majority of both the old and the
    /// new voters. The voters are read from the log, independently of the core's own bookkeeping.
    /// </summary>
    private static void ElectedByMajority(CoreNode node, RoleChange change)
    {
        if (change.Cause != RoleCause.VotesWon) return;
        var membership = node.LogEntries.LastOrDefault(e => e.Kind == EntryKind.Configuration && e.Term < change.Term) is { } entry
            ? Membership.Decode(entry.Payload.Span)
            : node.Snapshot.Membership;
        if (membership.Members.IsEmpty) return;
        Check(IsMajority(change.Votes, membership.Voters), $"{node.Id} won term {change.Term} without a majority");
        if (!membership.Outgoing.IsEmpty)
            Check(IsMajority(change.Votes, membership.Outgoing), $"{node.Id} won term {change.Term} without a majority of C_old");
    }

    private static bool IsMajority(IEnumerable<MemberId> voted, IReadOnlyCollection<Voter> voters) =>
        voters.Count(v => voted.Contains(v.Id)) * 2 > voters.Count;

    /// <summary>
    /// Raft §6: checks that the set of voters changes only through joint consensus. Replacing a voter's data directory does not
    /// count as a change.
    /// </summary>
    private void ConfigurationsFollow(long index, Entry entry)
    {
        if (entry.Kind != EntryKind.Configuration || !_configurations.TryAdd(index, Membership.Decode(entry.Payload.Span))) return;
        if (_configurations.Keys.Where(i => i < index).DefaultIfEmpty(-1).Max() is var at && at < 0) return;
        var (before, after) = (_configurations[at], _configurations[index]);
        Check(
            (after.IsJoint && !before.IsJoint && HaveSameIds(after.Outgoing, before.Voters))
                || (!after.IsJoint && HaveSameIds(after.Voters, before.Voters)),
            $"the configuration at {index} does not follow the one at {at}");
        JointConfigurations += after.IsJoint ? 1 : 0;
    }

    private static bool HaveSameIds(IEnumerable<Voter> some, IEnumerable<Voter> others) =>
        some.Select(m => m.Id).SequenceEqual(others.Select(m => m.Id));

    private void CommitsAgree(CoreNode node, long from)
    {
        for (var index = Math.Max(from, node.Core.Log.BaseIndex) + 1; index <= node.CommitIndex; index++)
        {
            ConfigurationsFollow(index, node.Core.Log[index]);
            Committed = Math.Max(Committed, index);
            if (!_committed.TryAdd(index, (node.Core.Log[index], node.Term)) && !AreEqual(_committed[index].Entry, node.Core.Log[index]))
                Fail($"two different entries are committed at {index}");
        }
    }

    private void ReadsAreFresh(CoreNode node, int from)
    {
        foreach (var read in node.Reads.Skip(from))
        foreach (var id in read.RequestIds)
        {
            ReadsConfirmed++;
            Check(
                read.Index >= _readFloors[id],
                $"read {id} at {read.Index} is stale: entries up to {_readFloors[id]} were committed before it began");
        }
    }

    /// <summary>State machine safety: checks that entries are applied in order, and only once they are committed and durable.</summary>
    private void Applied(CoreNode node, Entry entry)
    {
        Check(entry.Index == node.Applied.Count + 1, $"{node.Id} applies {entry.Index} after {node.Applied.Count}");
        Check(entry.Index <= node.CommitIndex, $"{node.Id} applies {entry.Index} beyond its commit index {node.CommitIndex}");
        Check(
            node.DurableTermAt(entry.Index) == entry.Term,
            $"{node.Id} applies {entry.Index}, which is not durable");
    }

    /// <summary>Checks that the term, vote and entries that a message reports are durable before the message is sent.</summary>
    private void Sent(CoreNode node, RaftMessage message)
    {
        var state = node.State;
        Check(message.Term <= state.Term, $"{node.Id} sends a message of term {message.Term}, but its durable term is {state.Term}");
        Check(message.From != message.To, $"{node.Id} sends a message to itself");
        var holds = message switch
        {
            RequestVote { IsPreVote: false } => state.Term > message.Term || state.Vote == node.Id,
            RequestVoteReply { IsPreVote: false, IsGranted: true } =>
                state.Proven && (state.Term > message.Term || state.Vote == message.To),
            AppendEntriesReply { IsSuccess: true } reply => HoldsDurably(node, reply) && (state.Proven || !reply.CanVote),
            AppendEntriesReply reply => state.Proven || !reply.CanVote,
            HeartbeatReply reply => state.Proven || !reply.CanVote,
            Introduction introduction => introduction.Phase != FoundingPhase.Proven || state.Proven,
            _ => true,
        };
        if (!holds) Fail($"{node.Id} sends a message that depends on state that is not durable: {message}");
    }

    private bool HoldsDurably(CoreNode node, AppendEntriesReply reply)
    {
        if (reply.MatchIndex > Math.Max(node.DurableIndex, node.Snapshot.Index)) return false;
        var leader = _cluster[(int)reply.To.Value];
        if (leader.Role != Role.Leader || leader.Term != reply.Term || reply.MatchIndex <= leader.Core.Log.BaseIndex) return true;
        var term = reply.MatchIndex == node.Snapshot.Index ? node.Snapshot.Term : node.DurableTermAt(reply.MatchIndex);
        return leader.Core.Log.TermAt(reply.MatchIndex) == term || reply.MatchIndex <= node.Snapshot.Index;
    }
}
