using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;
using static ActorQuorum.PropertyTests.Consensus.LoneCore;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>An elected leader, and the model of what it has written and was told.</summary>
internal sealed class LeaderTerm
{
    private readonly Random _random;
    private readonly List<long> _appendedAt = [];

    public LeaderTerm(Random random)
    {
        var members = random.Next(2, 6);
        _random = random;
        Options = LoneCore.CreateOptions(random, members) with
        {
            Contacts = [.. Enumerable.Range(1, members).Select(CoreCluster.CreateNewcomer)],
            AppendSizeBytes = random.Pick(64, 256, 4096), AppendWindow = random.Pick(2, 64), AppendWindowBytes = random.Pick(128, 9999),
            ApplyWindow = random.Pick(3, 99), LogMemoryBytes = random.Pick(256, 99999), SettledLogMemoryBytes = random.Pick(128, 99999),
            UncommittedSizeBytes = random.Pick(128, 9999), TrailingEntries = random.Next(6), TrailingSizeBytes = random.Pick(128, 999),
            HeldEntries = random.Pick(7, 999), HeldSizeBytes = random.Pick(1024, 99999),
        };
        Node = new(Options, CoreCluster.Founded(members, 0));
        Node.AwaitPreVote();
        ElectedAt = Now;
        foreach (var voter in Members.Voters.Skip(1).Concat(Members.Voters.Skip(1)).TakeWhile(_ => !IsLeader))
        {
            Node.Sync();
            Observe(Node.Turn(new Received(Node.CreateVote(voter))));
        }

        Check.That(IsLeader, this);
    }

    public RaftOptions Options { get; }
    public LoneCore Node { get; }
    public SortedDictionary<MemberId, FakeFollower> Followers { get; } = [];
    public List<Entry> Entries { get; } = [];
    public Queue<LogRead> DiskReads { get; } = [];
    public long ElectedAt { get; }
    public long Round { get; private set; }
    public ConfigurationInUse? Reported { get; private set; }
    public long LastRequest { get; set; }

    public RaftCore Core => Node.Core;
    public Membership Members => Core.Membership;
    public long Now => Node.Now;
    public long Last => Entries.Count;
    public bool IsLeader => Core.Role == Role.Leader;
    public bool IsSettled => Core.MembershipIndex <= Core.CommitIndex && !Members.IsJoint;

    public override string ToString() => string.Join("\n    ", Followers.Values.Prepend<object>(Node));

    public long GetSize(long after, long last) => Entries.Skip((int)after).Take((int)(last - after)).Sum(entry => entry.SizeBytes);

    public bool Counts(FakeFollower follower) => follower.ToldProven && follower.ToldIncarnation == Members.GetIncarnation(follower.Id);

    public bool IsHealthy(FakeFollower follower) => Counts(follower) && Now - follower.HeardAt < ElectionTime;

    public bool IsReady(FakeFollower follower) => IsHealthy(follower) && follower.Acknowledged == Last;

    public bool IsFarBehind(FakeFollower follower) =>
        follower.Acknowledged < Last && Now - _appendedAt[(int)follower.Acknowledged] > 2 * ElectionTime;

    public bool HasMajority(Membership members, Func<FakeFollower, bool> holds, bool holdsForLeader = true) =>
        members.IsQuorum(id => id == Core.Self ? holdsForLeader : holds(Followers[id]));

    public bool IsOnMajority(long index) =>
        HasMajority(Members, follower => Counts(follower) && follower.Acknowledged >= index, Core.Log.DurableIndex >= index);

    public void Observe(Effects effects)
    {
        MeetNewcomers();
        foreach (var entry in effects.Persist?.Entries ?? [])
        {
            Entries.Add(entry);
            _appendedAt.Add(Now);
        }

        foreach (var message in effects.Messages)
        {
            Followers[message.To].Inbox.Enqueue(message);
            if (message is Heartbeat beat) Round = Math.Max(Round, beat.Round);
        }

        effects.LogReads.ForEach(DiskReads.Enqueue);
        if (effects.Configuration is { } next && (next.Latest, next.IsCommitted) == (Reported?.Latest, Reported?.IsCommitted))
            Check.That(!next.Departing.SequenceEqual(Reported!.Departing), "a configuration is reported once", this);
        Reported = effects.Configuration ?? Reported;
    }

    public void MeetNewcomers()
    {
        foreach (var member in Members.Members)
            if (member.Id != Core.Self && Followers.GetValueOrDefault(member.Id)?.Session != member.Session)
                Followers[member.Id] = new(member, Now) { IsProven = member.IsVoter || _random.OneIn(3) };
    }
}
