using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// Runs one term of a leader whose followers fall silent, stall and lose their disks at random. The rule classes know every message that
/// the leader has received, so no fault excuses a wrong decision.
/// </summary>
internal sealed class LeaderModel
{
    private readonly Random _random;
    private readonly LeaderTerm _term;
    private readonly TenureRules _tenure;
    private readonly ReadRules _reads;
    private readonly HandOverRules _handOvers;
    private readonly ChangeRules _changes;
    private readonly MemberRules _members;
    private readonly SnapshotRules _snapshots;
    private readonly FlowRules _flow;
    private readonly DutyRules _duties;

    private LeaderModel(Random random)
    {
        _random = random;
        _term = new(random);
        _tenure = new(_term);
        _reads = new(_term, random, Turn);
        _handOvers = new(_term, _tenure, Turn);
        _changes = new(_term, _tenure, random, Turn);
        _members = new(_term, random, Turn);
        _snapshots = new(_term, random, Turn, Pass);
        _flow = new(_term, _snapshots, random, Turn);
        _duties = new(_term, _snapshots, _flow);
    }

    private RaftCore Core => _term.Core;
    private bool HasAnsweredAll => _reads.OpenCount + _changes.OpenCount == 0;

    [PropertyTest("raft-leader", seeds: 16)]
    public static void Each_decision_of_a_leader_follows_from_the_messages_it_received(ulong seed)
    {
        var random = new Random((int)seed);
        for (var term = 0; term < 40; term++) new LeaderModel(random).Lead();
    }

    private void Lead()
    {
        for (var step = 0; step < 500 && _term.IsLeader; step++) Act(_random.Pick(_term.Followers.Values.ToList()));
        for (var step = 0; step < 400 && _term.IsLeader && !IsDone(); step++)
        {
            Pass(50);
            foreach (var follower in _term.Followers.Values.ToList())
            {
                follower.IsSilent = follower.IsStalled = false;
                if (follower.IncomingSnapshot is not null) _snapshots.EndSnapshot(follower, canFail: false);
                if (!follower.IsProven) _members.Introduce(follower);
            }
        }

        Check.That(_term.IsLeader ? IsDone() : HasAnsweredAll, "all work ends once the faults have ended", _term);

        bool IsDone() => HasAnsweredAll && Core.AppliedIndex == _term.Last && _term.IsSettled
            && _term.Members.Members.All(member => member.Id == Core.Self || _term.Followers[member.Id].Acknowledged == _term.Last);
    }

    private void Act(FakeFollower follower)
    {
        switch (_random.Next(100))
        {
            case < 30: Pass(_random.OneIn(60) ? _random.Pick(200, 400, 600_000) : _random.Pick(10, 50, 50, 100)); break;
            case < 48: _flow.Propose(); break;
            case < 54: _reads.Read(follower); break;
            case < 62: _changes.Change(follower); break;
            case < 64: _handOvers.HandOver(_random.Pick(MemberId.None, MemberId.None, follower.Id)); break;
            case < 69: (follower.IsSilent, follower.IsStalled) = (_random.OneIn(6), _random.OneIn(4)); break;
            case < 72:
                follower.Candidacy = _random.OneIn(3) ? null : new(_random.Next(4), !_random.OneIn(4), []);
                follower.Trouble = _random.OneIn(6) ? MemberHealthIssue.DiskHung : MemberHealthIssue.None;
                break;
            case < 73 when _random.OneIn(2):
                (follower.Incarnation, follower.Stored, follower.IsProven) = (follower.Incarnation + 1, 0, _random.OneIn(4));
                break;
            case < 83: _members.Introduce(follower); break;
            case < 87: _snapshots.Compact(); break;
            case < 93 when follower.IncomingSnapshot is not null: _snapshots.EndSnapshot(follower, canFail: true); break;
            case < 94: Serve(follower); break;
            case < 96:
                follower.Inbox.Clear();
                Turn(new Unreachable(follower.Id));
                break;
            default: SendStray(follower); break;
        }
    }

    private void Pass(int time)
    {
        _term.Node.Now += time;
        Turn(Tick.Instance);
        while (_term.Node.Writes.TryDequeue(out var write)) Turn(write);
        for (var left = _term.DiskReads.Count; left > 0; left--)
        {
            var (reader, from, last) = _term.DiskReads.Dequeue();
            Turn(new EntriesRead(reader, [.. _term.Entries[(int)(from - 1)..(int)last].Take(_random.Next(20))]));
        }

        if (_flow.PassedIndex > Core.AppliedIndex && !_random.OneIn(3)) Turn(new Applied(_flow.PassedIndex));
        foreach (var follower in _term.Followers.Values.Where(_ => !_random.OneIn(6)).ToList()) Serve(follower);
    }

    private void Serve(FakeFollower follower)
    {
        follower.IsProven |= Core.MembershipAt(Core.CommitIndex).GetIncarnation(follower.Id) == follower.Incarnation;
        if (follower.IsSilent) follower.Inbox.Clear();
        for (var left = follower.Inbox.Count; left > 0; left--)
            if (follower.Answer(follower.Inbox.Dequeue(), _term.Now) is { } reply)
                _members.Answer(follower, reply);
    }

    /// <summary>The model does not hear these messages, so any effect of them fails a check.</summary>
    private void SendStray(FakeFollower follower)
    {
        var reply = follower.CreateReply(_term.Last);
        List<RaftMessage> strays =
        [
            reply with { Term = 0 }, reply with { Session = follower.Session + 1 }, reply with { Group = 1 }, reply with { To = new(99) },
            reply with { From = new(99), Term = 2 }, _term.Node.CreateVote(new(new(99), 1)) with { Term = 2 },
            new RequestVote(0, follower.Id, Core.Self, 2, follower.Incarnation, _term.Last, 1, _random.OneIn(2), IsTransfer: false),
            new TimeoutNow(0, follower.Id, Core.Self, 1, follower.Incarnation),
        ];
        if (follower.ToldIncarnation > 0) strays.Add(reply with { Incarnation = follower.ToldIncarnation - 1 });
        Turn(new Received(_random.Pick<RaftMessage>(strays)));

        var request = new RequestVote(0, new(_random.Pick(2ul, 99ul)), Core.Self, 1, 1, _random.Next(3) + _term.Last - 1, 1, true, false);
        Check.Equal(
            _term.IsLeader && request.From.Value == 99 && request.LastLogIndex > _term.Last, Core.IsFromOtherCluster(request), _term);
    }

    private Effects Turn(RaftInput input)
    {
        if (!_term.IsLeader) return new();
        var (before, committed) = (_term.Members, Core.CommitIndex);
        _term.Node.Step(input);
        _term.MeetNewcomers();
        while (_term.IsLeader && _term.IsOnMajority(committed + 1)) committed++;
        if (input is Tick) _tenure.CheckTick();
        else Check.That(_term.IsLeader, _term);

        var effects = _term.Node.EndTurn();
        _term.Observe(effects);
        Check.Equal(committed, Core.CommitIndex, _term);
        _reads.CheckReads(effects, before);
        _changes.CheckAnswersToChanges(effects);
        if (!_term.IsLeader) return effects;
        _tenure.CheckHealth();
        _handOvers.CheckTransfer(input, effects);
        _members.CheckPromotions(before, isRequested: input is ChangeMembers);
        _members.CheckConfiguration(effects);
        _snapshots.CheckRequests(effects);
        _flow.CheckFlow(effects);
        _duties.CheckTurn(effects);
        return effects;
    }
}
