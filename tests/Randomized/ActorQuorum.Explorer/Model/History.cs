using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Explorer.Model;

/// <summary>The election of a leader that lacks committed entries.</summary>
/// <param name="Leader">The number of the leader.</param>
/// <param name="IsAlone">Whether the leader is the only voter in its configuration.</param>
/// <param name="LastIndex">The index of its last entry before the election.</param>
/// <param name="LastTerm">The term of that entry.</param>
internal sealed record Rollback(int Leader, bool IsAlone, long LastIndex, long LastTerm);

/// <summary>
/// The commits and elections of a run, as an observer of all nodes sees them. After every turn, it checks the safety properties of
/// Raft (figure 3).
/// </summary>
/// <remarks>
/// The manual promises nothing about entries once the files of a majority were restored, except that the next leader skips revisions. If
/// such a leader lacks a committed entry, the history is <see cref="IsRolledBack"/>, and the run ends.
/// </remarks>
internal sealed class History
{
    /// <summary>For each committed entry, the term of the leader that committed it.</summary>
    private ImmutableArray<long> _commitTerms = [];

    private ImmutableArray<(long Term, int Start)> _leaders = [];

    public Requests Requests { get; set; } = new();

    public ImmutableArray<Entry> Committed { get; private set; } = [];

    /// <summary>The last committed configuration, or an empty one.</summary>
    public Membership Membership { get; private set; } = Membership.Empty;

    public long MembershipIndex { get; private set; }

    /// <summary>Whether a majority of some configuration has run on restored files at the same time.</summary>
    public bool HasRestoredMajority { get; set; }

    /// <summary>Whether any node has ever been able to vote.</summary>
    public bool IsBootstrapped { get; private set; }

    public Rollback? Rollback { get; private set; }

    public bool IsRolledBack => Rollback is not null;

    public History Copy() => (History)MemberwiseClone();

    /// <summary>Returns the ID of a new request.</summary>
    public long BeginRequest()
    {
        Requests = Requests with { Starts = Requests.Starts.Add(Committed.Length) };
        return Requests.Starts.Length;
    }

    /// <summary><paramref name="before"/> is the configuration that the core used when the turn began.</summary>
    public void OnTurnEnded(World world, Node node, Membership before, Effects effects)
    {
        IsBootstrapped |= node.Core.CanVote;
        foreach (var change in effects.RoleChanges)
            if (change.To == Role.Leader && !IsRolledBack)
                OnElected(world, node, before, change);
        if (IsRolledBack) return;
        if (node.IsLeader && effects.Persist is { TruncateFrom: > 0 } && effects.RoleChanges.Count == 0)
            throw new ViolationException("LeaderAppendOnly", $"the leader {node.Number} truncates its log");
        if (effects.Persist is { TruncateFrom: > 0 } or { Base.IsReset: true } && node.Writes.IsEmpty) CheckRemovals(node);
        CheckCommits(world, node, before);
        CheckApplied(node, effects.Apply);
        Requests = Requests.After(node, before, effects, this);
        if (effects.Configuration is not null || effects.Persist is { TruncateFrom: > 0 } or { Base: not null }) CheckConfiguration(node);
    }

    private void OnElected(World world, Node node, Membership membership, RoleChange election)
    {
        var isTermUsed = _leaders.Any(leader => leader.Term == election.Term);
        var missing = ListMissing(node, election.Term).FirstOrDefault();
        _leaders = _leaders.Add((election.Term, node.Start));
        if ((isTermUsed || missing is not null) && HasRestoredMajority)
        {
            var log = node.Core.Log;
            var own = log.LoadedEntries.Where(entry => entry.Term == election.Term).ToList();
            if (!own.Exists(entry => entry.Payload.Span.SequenceEqual(Shape.SkipCommand.Span)))
                throw new ViolationException("RollbackSkipsRevisions", $"{node.Number} leads a rolled-back cluster without skipping");
            var isAlone = membership is { IsJoint: false, Voters: [var voter] } && voter.Id == node.Core.Self;
            Rollback = new(node.Number, isAlone, own[0].Index - 1, log.TermAt(own[0].Index - 1));
            return;
        }

        if (isTermUsed) throw new ViolationException("ElectionSafety", $"{node.Number} is the second leader of term {election.Term}");
        if (missing is not null)
            throw new ViolationException("LeaderCompleteness", $"{node.Number} leads term {election.Term} without entry {missing.Index}");
        if (!Quorums.IsQuorum(membership, voter => HasVoted(world[(int)voter.Id.Value])))
            throw new ViolationException("ElectedByMajority", $"no quorum has stored a vote for {node.Number} in term {election.Term}");

        bool HasVoted(Node voter) =>
            voter.MayHaveForgotten || voter.Disk.State.Term > election.Term
            || (voter.Disk.State.Term == election.Term && voter.Disk.State.Vote == node.Core.Self);
    }

    /// <summary>Returns the entries that were committed up to the term, and that its log lacks.</summary>
    private IEnumerable<Entry> ListMissing(Node node, long term) =>
        Committed.Where((entry, at) => _commitTerms[at] <= term && !node.Core.Log.Matches(entry.Index, entry.Term));

    /// <summary>A follower never removes a committed entry, because the commit may rest on its copy.</summary>
    private void CheckRemovals(Node node)
    {
        if (ListMissing(node, node.Core.Term).FirstOrDefault(entry => node.Disk.Contains(entry.Index, entry.Term)) is { } removed)
            throw new ViolationException("CommittedEntriesStay", $"{node.Number} removes entry {removed.Index}");
    }

    private void CheckCommits(World world, Node node, Membership before)
    {
        var core = node.Core;
        if (core.CommitIndex < node.CheckedIndex)
            throw new ViolationException("CommitIsFinal", $"the commit index of {node.Number} falls to {core.CommitIndex}");
        if (core.CommitIndex > Committed.Length) Commit(world, node, before);
        for (var index = Math.Max(node.CheckedIndex + 1, core.Log.BaseIndex); index <= core.CommitIndex; index++)
            if (core.Log.TermAt(index) != Committed[(int)index - 1].Term)
                throw new ViolationException("StateMachineSafety", $"{node.Number} commits another entry at index {index}");
        node.CheckedIndex = core.CommitIndex;
    }

    private void Commit(World world, Node node, Membership before)
    {
        var core = node.Core;
        var last = core.CommitIndex;
        if (!_leaders.Contains((core.Term, node.Start)) || core.Log.TermAt(last) != core.Term)
            throw new ViolationException("CommitNeedsCurrentTerm", $"{node.Number} commits entry {last}, which it has not appended");
        if (!Quorums.IsQuorum(before, HasStored) && !Quorums.IsQuorum(core.Membership, HasStored))
            throw new ViolationException("CommittedIsDurable", $"{node.Number} commits entry {last}, which no quorum has stored");
        for (var index = Committed.Length + 1; index <= last; index++)
        {
            var entry = node.GetEntry(index);
            if (entry.Kind == EntryKind.Configuration) CommitConfiguration(entry);
            Committed = Committed.Add(entry);
            _commitTerms = _commitTerms.Add(core.Term);
        }

        foreach (var other in world.Nodes)
        {
            if (other.IsLeader && other.Core.Term > core.Term && ListMissing(other, other.Core.Term).FirstOrDefault() is { } missing)
                throw new ViolationException("LeaderCompleteness", $"the later leader {other.Number} lacks entry {missing.Index}");
        }

        bool HasStored(Voter voter) =>
            world[(int)voter.Id.Value] is var member && (member.MayHaveForgotten || member.Disk.Contains(last, core.Term));
    }

    /// <summary>Raft §6: the voters change only through joint consensus.</summary>
    private void CommitConfiguration(Entry entry)
    {
        var next = Membership.Decode(entry.Payload.Span);
        var kept = next.IsJoint && !Membership.IsJoint ? next.Outgoing : next.Voters;
        if (MembershipIndex > 0 && !kept.Select(voter => voter.Id).SequenceEqual(Membership.Voters.Select(voter => voter.Id)))
            throw new ViolationException("ConfigurationsOverlap", $"entry {entry.Index} changes the voters without joint consensus");
        Membership = next;
        MembershipIndex = entry.Index;
    }

    private void CheckApplied(Node node, ImmutableArray<Entry> applied)
    {
        var index = node.AppliedIndex;
        foreach (var entry in applied)
        {
            index++;
            var isCommitted = entry.Index == index && index <= node.Core.CommitIndex && Committed[(int)index - 1] is var committed
                && entry.Term == committed.Term && entry.Payload.Span.SequenceEqual(committed.Payload.Span);
            if (!isCommitted || !node.Disk.Contains(index, entry.Term))
                throw new ViolationException("StateMachineSafety", $"{node.Number} applies entry {entry.Index} out of turn");
        }
    }

    /// <summary>Raft §6: a member uses the latest configuration in its log, whether or not it is committed.</summary>
    private void CheckConfiguration(Node node)
    {
        var log = node.Core.Log;
        for (var index = log.LastIndex; index > 0; index--)
        {
            var entry = index > log.BaseIndex ? node.GetEntry(index) : Committed[(int)index - 1];
            if (entry.Kind != EntryKind.Configuration) continue;
            if (entry.Payload.Span.SequenceEqual(node.Core.Membership.Encode())) return;
            throw new ViolationException("LatestConfigurationIsUsed", $"{node.Number} does not use its configuration at index {index}");
        }
    }
}
