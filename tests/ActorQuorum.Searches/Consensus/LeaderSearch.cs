using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <summary>
/// One term of a leader whose followers fall silent, stall and lose their disks. The search knows all that the leader was told, so no
/// fault excuses a wrong decision. This file draws the events.
/// </summary>
internal sealed partial class LeaderSearch
{
    private const int ElectionTime = LoneCore.ElectionTime;

    private readonly Random _random;
    private readonly RaftOptions _options;
    private readonly LoneCore _node;
    private readonly SortedDictionary<MemberId, PlayedFollower> _followers = [];
    private long _request;

    private LeaderSearch(Random random)
    {
        var members = random.Next(2, 6);
        _random = random;
        _options = LoneCore.CreateOptions(random, members) with
        {
            Contacts = [.. Enumerable.Range(1, members).Select(CoreCluster.CreateNewcomer)],
            AppendSizeBytes = random.Pick(64, 256, 4096), AppendWindow = random.Pick(2, 64), AppendWindowBytes = random.Pick(128, 9999),
            ApplyWindow = random.Pick(3, 99), LogMemoryBytes = random.Pick(256, 99999), SettledLogMemoryBytes = random.Pick(128, 99999),
            UncommittedSizeBytes = random.Pick(128, 9999), TrailingEntries = random.Next(6), TrailingSizeBytes = random.Pick(128, 999),
            HeldEntries = random.Pick(7, 999), HeldSizeBytes = random.Pick(1024, 99999),
        };
        _node = new(_options, CoreCluster.Founded(members, 0));
        _node.AwaitPreVote();
        _electedAt = _majorityAt = Now;
        _tickedAt = Now - 50;
        foreach (var voter in Members.Voters.Skip(1).Concat(Members.Voters.Skip(1)).TakeWhile(_ => !IsLeader))
        {
            _node.Sync();
            Observe(_node.Turn(new Received(_node.CreateVote(voter))));
        }

        Assert.True(IsLeader);
    }

    private RaftCore Core => _node.Core;
    private Membership Members => Core.Membership;
    private long Now => _node.Now;
    private bool IsLeader => Core.Role == Role.Leader;

    [SearchKind("leading", seeds: 16)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        for (var term = 0; term < 40; term++) new LeaderSearch(random).Lead();
    }

    private void Lead()
    {
        for (var step = 0; step < 500 && IsLeader; step++) Act(_random.Pick(_followers.Values.ToList()));
        for (var step = 0; step < 400 && IsLeader && !IsDone(); step++)
        {
            Pass(50);
            foreach (var follower in _followers.Values.ToList())
            {
                follower.IsSilent = follower.IsStalled = false;
                if (follower.IncomingSnapshot is not null) EndSnapshot(follower, canFail: false);
                if (!follower.IsProven) Introduce(follower);
            }
        }

        Assert.True(IsLeader ? IsDone() : _reads.Count + _changes.Count == 0, "all work ends once the faults have ended");

        bool IsDone() => _reads.Count + _changes.Count == 0 && Core.AppliedIndex == Last && IsSettled
            && Members.Members.All(member => member.Id == Core.Self || _followers[member.Id].Acknowledged == Last);
    }

    private void Act(PlayedFollower follower)
    {
        switch (_random.Next(100))
        {
            case < 30: Pass(_random.OneIn(60) ? _random.Pick(200, 400, 600_000) : _random.Pick(10, 50, 50, 100)); break;
            case < 48: Propose(); break;
            case < 54: Read(follower); break;
            case < 62: Change(follower); break;
            case < 64: HandOver(_random.Pick(MemberId.None, MemberId.None, follower.Id)); break;
            case < 69: (follower.IsSilent, follower.IsStalled) = (_random.OneIn(6), _random.OneIn(4)); break;
            case < 72:
                follower.Candidacy = _random.OneIn(3) ? null : new(_random.Next(4), !_random.OneIn(4), []);
                follower.Trouble = _random.OneIn(6) ? MemberTrouble.DiskHung : MemberTrouble.None;
                break;
            case < 73 when _random.OneIn(2):
                (follower.Incarnation, follower.Stored, follower.IsProven) = (follower.Incarnation + 1, 0, _random.OneIn(4));
                break;
            case < 83: Introduce(follower); break;
            case < 87: Compact(); break;
            case < 93 when follower.IncomingSnapshot is not null: EndSnapshot(follower, canFail: true); break;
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
        _node.Now += time;
        Turn(Tick.Instance);
        while (_node.Writes.TryDequeue(out var write)) Turn(write);
        for (var left = _diskReads.Count; left > 0; left--)
        {
            var (reader, from, last) = _diskReads.Dequeue();
            Turn(new EntriesRead(reader, [.. _entries[(int)(from - 1)..(int)last].Take(_random.Next(20))]));
        }

        if (_passedIndex > Core.AppliedIndex && !_random.OneIn(3)) Turn(new Applied(_passedIndex));
        foreach (var follower in _followers.Values.Where(_ => !_random.OneIn(6)).ToList()) Serve(follower);
    }

    private void Serve(PlayedFollower follower)
    {
        follower.IsProven |= Core.MembershipAt(Core.CommitIndex).GetIncarnation(follower.Id) == follower.Incarnation;
        if (follower.IsSilent) follower.Inbox.Clear();
        for (var left = follower.Inbox.Count; left > 0; left--)
            if (follower.Answer(follower.Inbox.Dequeue(), Now) is { } reply)
                Turn(new Received(reply));
    }

    /// <summary>The model does not hear these messages, so any effect of them fails a check.</summary>
    private void SendStray(PlayedFollower follower)
    {
        var reply = follower.CreateReply(Last);
        List<RaftMessage> strays =
        [
            reply with { Term = 0 }, reply with { Session = follower.Session + 1 }, reply with { Group = 1 }, reply with { To = new(99) },
            reply with { From = new(99), Term = 2 }, _node.CreateVote(new(new(99), 1)) with { Term = 2 },
            new RequestVote(0, follower.Id, Core.Self, 2, follower.Incarnation, Last, 1, _random.OneIn(2), IsTransfer: false),
            new TimeoutNow(0, follower.Id, Core.Self, 1, follower.Incarnation),
        ];
        if (follower.ToldIncarnation > 0) strays.Add(reply with { Incarnation = follower.ToldIncarnation - 1 });
        Turn(new Received(_random.Pick<RaftMessage>(strays)));

        var request = new RequestVote(0, new(_random.Pick(2ul, 99ul)), Core.Self, 1, 1, _random.Next(3) + Last - 1, 1, true, false);
        Assert.Equal(IsLeader && request.From.Value == 99 && request.LastLogIndex > Last, Core.IsFromOtherCluster(request));
    }

    private Effects Turn(RaftInput input)
    {
        if (!IsLeader) return new();
        var (before, committed) = (Members, Core.CommitIndex);
        _node.Step(input);
        MeetNewcomers();
        while (IsLeader && HasMajority(Members, f => Counts(f) && f.Acknowledged > committed, Core.Log.DurableIndex > committed))
            committed++;
        if (input is Tick) CheckTick();
        else Assert.True(IsLeader);

        var effects = _node.EndTurn();
        Observe(effects);
        Assert.Equal(committed, Core.CommitIndex);
        CheckReads(effects, before);
        CheckAnswersToChanges(effects);
        if (!IsLeader) return effects;
        CheckHealth();
        CheckTransfer(input, effects);
        CheckPromotions(before, isRequested: input is ChangeMembers);
        CheckConfiguration();
        CheckFlow(effects);
        return effects;
    }

    private void Observe(Effects effects)
    {
        MeetNewcomers();
        foreach (var entry in effects.Persist?.Entries ?? [])
        {
            _entries.Add(entry);
            _appendedAt.Add(Now);
        }

        foreach (var message in effects.Messages)
        {
            _followers[message.To].Inbox.Enqueue(message);
            if (message is Heartbeat beat) _round = Math.Max(_round, beat.Round);
        }

        effects.LogReads.ForEach(_diskReads.Enqueue);
        _reported = effects.Configuration ?? _reported;
    }

    private void MeetNewcomers()
    {
        foreach (var member in Members.Members)
            if (member.Id != Core.Self && _followers.GetValueOrDefault(member.Id)?.Session != member.Session)
                _followers[member.Id] = new(member, Now) { IsProven = member.IsVoter || _random.OneIn(3) };
    }
}
