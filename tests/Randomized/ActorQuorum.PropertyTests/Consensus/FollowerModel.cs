using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// One member gets heartbeats, snapshots and vote requests of any term and from any cluster. Its replies, its reported health and its
/// elections must follow docs/internals/protocols.md.
/// </summary>
internal sealed class FollowerModel
{
    private const int ElectionTime = LoneCore.ElectionTime;
    private const ulong Incarnation = 1000;
    private const ulong CopyId = 7;

    private readonly Random _random;
    private readonly LoneCore _node;
    private readonly int _priority;
    private readonly bool _isConfirmed;
    private readonly ClusterMember _recorded;
    private readonly Dictionary<MemberId, long> _answeredAt = [];
    private long _heardAt = -ElectionTime;
    private long _probedAt = -ElectionTime;
    private long _quietSince;
    private long _checkedTerm;
    private long? _outdatedSince;
    private bool _isIgnored;
    private bool _hasLost;
    private bool _isUnconfirmedCopy;
    private bool _isAheadOfCandidate;
    private SnapshotMetadata? _installing;

    private FollowerModel(Random random)
    {
        _random = random;
        _priority = random.Next(3);
        _recorded = new(new(1), Incarnation + random.Pick(0ul, 1ul, 1ul, 1ul, 2ul) - 1) { IsVoter = !random.OneIn(6) };
        var founders = CoreCluster.View(3);
        var members = new Membership(founders).Select(member => member.Id == _recorded.Id ? _recorded : member);
        var state = new HardState(2, MemberId.None, Proven: _recorded.Incarnation >= Incarnation, founders);
        var isCopy = random.OneIn(2);
        _isConfirmed = isCopy && random.OneIn(2);
        _isUnconfirmedCopy = isCopy && !_isConfirmed;
        _node = new(
            LoneCore.CreateOptions(random, 3) with
            {
                Priority = _priority, IsCopy = isCopy, IsCopyConfirmed = _isConfirmed, CopyId = CopyId,
            },
            new(state, Logs.Of(1, 1, 2, 2)) { Snapshot = new(1, 1, members, founders) });
    }

    private RaftCore Core => _node.Core;
    private long Now => _node.Now;
    private bool HasLeader => !Core.Leader.IsNone && Now - _heardAt < ElectionTime;
    private bool IsBound => _recorded.Incarnation == Incarnation;
    private bool CanLead => IsBound && (_recorded.IsVoter || _isAheadOfCandidate) && !_hasLost && _installing is null;

    [PropertyTest("raft-follower", seeds: 4)]
    public static void A_followers_replies_votes_and_elections_follow_the_protocol(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 300; run++)
        {
            var test = new FollowerModel(random);
            for (var step = 0; step < 60; step++) test.Act();
        }
    }

    private static MemberId GetLeader(long term) => new(2 + (ulong)term % 2);

    private void Act()
    {
        var term = Core.Term + (_random.OneIn(4) ? _random.Pick(-1, 1) : 0);
        var other = GetLeader(_random.Next(2));
        Core.IsNodeFit = !_random.OneIn(5);
        switch (_random.Next(14))
        {
            case < 3: Beat(term); break;
            case < 6: AskForVote(other, term + _random.Next(2)); break;
            case < 8: Wait(_random.Pick(1, 2, 6, 45)); break;
            case 8: OfferSnapshot(term); break;
            case 9: Append(term); break;
            case 10:
                var (before, isObeyed) = (Core.Term, CanLead && !_isUnconfirmedCopy && term == Core.Term && other == Core.Leader);
                Send(new TimeoutNow(0, other, Core.Self, term, 1));
                Check.Equal(isObeyed ? before + 1 : before, Core.Term, _node);
                break;
            case 11:
                Send(_node.CreateVote(new(other, 1)) with { IsPreVote = true, IsGranted = false });
                if (!_hasLost) _answeredAt[other] = Now;
                break;
            case 12 when _installing is { } snapshot:
                _installing = null;
                var sent = _node.Turn(new SnapshotInstalled(snapshot)).Messages;
                Check.Equal(!Core.Leader.IsNone, sent.OfType<AppendEntriesReply>().Any(reply => reply.MatchIndex >= snapshot.Index), _node);
                Check.That(Has(snapshot.Index, snapshot.Term), _node);
                Check.AtLeast(Math.Min(Core.CommitIndex, Core.AppliedIndex), snapshot.Index);
                break;
            default:
                for (var beats = _random.Next(9); beats > 0; beats--)
                {
                    Wait(4);
                    Beat(Core.Term);
                }

                break;
        }

        CheckTrouble();
    }

    private List<RaftMessage> Send(RaftMessage message) => [.. _node.Turn(new Received(message)).Messages];

    private void HearLeader(bool isSameLeader)
    {
        (_heardAt, _isAheadOfCandidate) = (Now, false);
        if (!isSameLeader) _outdatedSince = null;
    }

    private bool Has(long index, long term) =>
        index <= Core.Log.LastIndex && (index < Core.Log.BaseIndex || Core.Log.TermAt(index) == term);

    private ulong PickFounding() => _random.OneIn(12) ? 7 : _random.Pick(0ul, HardState.ComputeFingerprint(CoreCluster.View(3)));

    private void CheckTrouble()
    {
        _node.Sync();
        var trouble = _hasLost ? MemberHealthIssue.LostEntries : _isIgnored && HasLeader
            ? MemberHealthIssue.Superseded
            : MemberHealthIssue.None;
        Check.Equal(trouble, Core.HealthIssue, _node);
        Check.Equal(_recorded.Incarnation >= Incarnation, Core.CanVote, _node);
        var isTrusted = Core.CanVote && !_isUnconfirmedCopy && trouble == MemberHealthIssue.None;
        Check.Equal(isTrusted && _checkedTerm == Core.Term, Core.CanWitness, _node);
        if (!_isConfirmed) Check.Equal(_isUnconfirmedCopy, Core.IsCopy, _node);
        Check.Equal(HasLeader && _heardAt - _outdatedSince >= 4 * ElectionTime, Core.NeedsNewDirectory, _node);
    }

    private void Beat(long term)
    {
        var (isAhead, isOtherTerm) = (_random.OneIn(120), _random.OneIn(120));
        var beat = new Heartbeat(0, GetLeader(term), Core.Self, term, 1, Core.Log.LastIndex + (isAhead ? 1 : 0), Round: 5)
        {
            Founding = PickFounding(), Priority = _random.Next(3), Session = _random.Next(9),
            CaughtUpCopyId = _random.OneIn(20) ? CopyId : _random.Pick(0ul, CopyId + 1),
            CommitTerm = isOtherTerm ? 99 : _random.Pick(0, Core.Log.LastTerm),
            KnownIncarnation = _isIgnored != _random.OneIn(12) ? Incarnation + 1 : _random.Pick(0ul, Incarnation),
        };
        var (isForeign, isStale, continues) = (Core.CanVote && beat.Founding == 7, term < Core.Term, HasLeader && term == Core.Term);
        Check.Equal(isForeign, Core.IsFromOtherCluster(beat), _node);
        var sent = Send(beat);
        var reply = sent.OfType<HeartbeatReply>().SingleOrDefault();
        Check.Equal(isForeign, reply is null, _node);
        if (reply is null) return;
        if (!isStale)
        {
            HearLeader(continues);
            (_checkedTerm, _isIgnored) = (term, beat.KnownIncarnation > Incarnation);
            _isUnconfirmedCopy &= beat.CaughtUpCopyId != CopyId;
            var lacksEntry = Core.CanVote && !_isIgnored && (isAhead || isOtherTerm);
            _hasLost |= lacksEntry && !_isUnconfirmedCopy;
            var isOutdated = lacksEntry || _hasLost || _isIgnored;
            if (!isOutdated) _outdatedSince = null;
            if (isOutdated) _outdatedSince ??= Now;
        }

        var isProbeDue = !isStale && _priority > beat.Priority && Now - _probedAt >= ElectionTime / 3;
        if (isProbeDue) _probedAt = Now;
        Check.Equal(isProbeDue && CanLead && Core.IsNodeFit, sent.Exists(message => message is RequestVote), _node);
        CheckTrouble();
        Check.Equal((isStale ? 0 : beat.Round), reply.Round);
        Check.Equal(beat.Session, reply.Session);
        Check.Equal(_isUnconfirmedCopy ? CopyId : 0, reply.CopyId);
        Check.Equal(Core.HealthIssue, reply.HealthIssue);
        Check.Equal(Core.CanVote && !_hasLost, reply.CanVote, _node);
        Check.Equal(_priority == 1 && beat.Priority == 1, reply.Candidacy is null, _node);
        if (reply.Candidacy is not { } candidacy) return;
        Check.Equal(_priority, candidacy.Priority);
        Check.Equal((CanLead && Core.IsNodeFit), candidacy.IsFit);
        var reached = _answeredAt.Keys.Where(id => _priority > beat.Priority && Now - _answeredAt[id] < ElectionTime);
        Check.SameItems(candidacy.Reaches, reached.Order());
    }

    private void Append(long term)
    {
        var last = Core.Log.LastIndex;
        var append = new AppendEntries(
            0, GetLeader(term), Core.Self, term, 1, last, Core.Log.LastTerm, [Logs.CreateEntry(last + 1, term)], last + _random.Next(3))
        {
            Founding = PickFounding(), Session = _random.Next(9),
        };
        var isHeard = !_hasLost && term >= Core.Term && !(Core.CanVote && append.Founding == 7);
        if (isHeard) HearLeader(HasLeader && term == Core.Term);
        var isStored = Send(append).OfType<AppendEntriesReply>().Any(reply => reply.IsSuccess && reply.Session == append.Session);
        Check.Equal(isHeard && _installing is null, isStored, _node);
        Check.Equal(isStored ? last + 1 : last, Core.Log.LastIndex, _node);
        if (isStored) Check.Equal(Math.Min(append.CommitIndex, last + 1), Core.CommitIndex, _node);
        if (_random.OneIn(2)) Wait(1);
    }

    private void OfferSnapshot(long term)
    {
        var index = _random.Pick(Core.AppliedIndex, Core.Log.LastIndex, Core.Log.LastIndex + 2);
        var (isNew, founders) = (index > Core.Log.LastIndex, _random.Pick(3, 3, 3, 2));
        var snapshot = new SnapshotMetadata(index, isNew ? term : Core.Log.TermAt(index), Core.Membership, CoreCluster.View(founders));
        var (isStuck, isDamaged) = (_random.OneIn(3), _random.OneIn(4));
        var isHeard = term >= Core.Term && (founders == 3 || !Core.CanVote);
        var isTaken = isHeard && !_hasLost && _installing is null;
        var isNeeded = isNew || isDamaged || (isStuck && index > Core.AppliedIndex);
        if (isHeard) HearLeader(HasLeader && term == Core.Term);
        var effects = _node.Turn(
            new SnapshotArrived(GetLeader(term), term, snapshot) { IsNeededToApply = isStuck, IsStateDamaged = isDamaged });
        Check.Equal(isTaken && isNeeded, effects.InstallSnapshot is not null, _node);
        Check.Equal(isTaken && !isNeeded, effects.Messages.OfType<AppendEntriesReply>().Any(reply => reply.MatchIndex >= index), _node);
        if (isTaken && !isNeeded) Check.AtLeast(Core.CommitIndex, index);
        _installing ??= effects.InstallSnapshot;
    }

    private void AskForVote(MemberId candidate, long term)
    {
        var (longer, newer, directory) = (_random.Next(-1, 2), _random.Next(-1, 2), _random.Next(-1, 2));
        var request = new RequestVote(
            0, candidate, Core.Self, term, (ulong)((long)candidate.Value * 1000 + directory), Core.Log.LastIndex + longer,
            Core.Log.LastTerm + newer, IsPreVote: _random.OneIn(2), IsTransfer: _random.OneIn(3));
        var considersRequests = !_hasLost && (request.IsTransfer || !HasLeader);
        var isUpToDate = (newer, longer).CompareTo((0, 0)) >= 0;
        var listens = considersRequests && term >= Core.Term;
        _isAheadOfCandidate |= considersRequests && !isUpToDate;
        var isFree = request.IsPreVote || term > Core.Term || new[] { Core.Vote, Core.Leader }.All(id => id.IsNone || id == candidate);
        var nextTerm = listens && !request.IsPreVote ? term : Core.Term;
        var reply = Send(request).OfType<RequestVoteReply>().SingleOrDefault();
        var isQualified = directory >= 0 && isUpToDate;
        Check.Equal(_hasLost ? null : listens && isFree && IsBound && isQualified, reply?.IsGranted, _node);
        Check.Equal(nextTerm, Core.Term, _node);
        if (reply is not { IsGranted: true, IsPreVote: false }) return;
        Check.Equal(candidate, Core.Vote);
        Check.Equal(_isUnconfirmedCopy, reply.IsCopy);
        Check.Equal(_isConfirmed && Core.IsCopy, reply.IsConfirmedCopy);
        _quietSince = Now;
    }

    private void Wait(int ticks)
    {
        var hasAsked = false;
        for (var tick = 0; tick < ticks; tick++)
        {
            _node.Now += 50;
            var wasCopy = Core.IsCopy;
            var leader = Core.Leader;
            var effects = _node.Turn(Tick.Instance);
            if (leader != Core.Leader) Check.Equal(Now - _heardAt, effects.RoleChanges.Single().Silence.TotalMilliseconds, _node);
            Check.That(Core.NextDeadline > _node.Time, _node);
            var asks = effects.Messages.OfType<RequestVote>().Any();
            var patience = _priority == 0 && _heardAt >= 0 ? 3 * ElectionTime : ElectionTime;
            Check.That(!asks || (CanLead && Now - _quietSince >= ElectionTime && Now - _heardAt >= patience), "no early election", _node);
            Check.That(
                Core.Leader.IsNone || Now - Math.Max(_heardAt, _quietSince) <= 2 * ElectionTime, "a silent leader is forgotten", _node);
            var hasCaughtUp = Core.CommitIndex <= Core.Log.DurableIndex && Core.Log.TermAt(Core.CommitIndex) == Core.Term;
            Check.Equal((wasCopy && !(hasCaughtUp && Core.CanWitness && !Core.Leader.IsNone)), Core.IsCopy);
            hasAsked |= asks;
        }

        if (ticks * 50 > 7 * ElectionTime) Check.Equal(CanLead, hasAsked, _node);
    }
}
