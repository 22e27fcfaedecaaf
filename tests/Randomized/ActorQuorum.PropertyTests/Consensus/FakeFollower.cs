using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A follower whose log is a prefix of its leader's, and what it has told that leader.</summary>
internal sealed class FakeFollower(ClusterMember member, long now)
{
    public MemberId Id => member.Id;
    public long Session => member.Session;
    public long AddedAt { get; } = now;
    public Queue<RaftMessage> Inbox { get; } = [];
    public ulong Incarnation { get; set; } = member.Id.Value * 1000;
    public bool IsProven { get; set; } = member.IsVoter;
    public bool IsSilent { get; set; }
    public bool IsStalled { get; set; }
    public long Stored { get; set; }
    public Candidacy? Candidacy { get; set; }
    public MemberHealthIssue Trouble { get; set; }
    public long? IncomingSnapshot { get; set; }
    public long? SnapshotFailedAt { get; set; }
    public long? PendingSince { get; set; }
    public long? RemovedAt { get; set; }
    public long? RemovalIndex { get; set; }
    public bool KnowsRemoval { get; set; }

    public long HeardAt { get; private set; } = now;
    public ulong ToldIncarnation { get; private set; }
    public bool ToldProven { get; private set; }
    public long Acknowledged { get; private set; }
    public long Round { get; private set; }
    public bool ToldCandidacy { get; private set; }
    public int ToldPriority { get; private set; } = -1;

    public override string ToString() =>
        $"follower {Id}: heard at {HeardAt} ms, acknowledged {Acknowledged}, round {Round}, incarnation {ToldIncarnation}, "
        + $"can vote: {ToldProven}, priority {ToldPriority}";

    public RaftMessage? Answer(RaftMessage message, long time)
    {
        if (message is Heartbeat { Round: > 0 } beat)
        {
            Speak(time);
            (Round, ToldCandidacy) = (beat.Round, Candidacy is not null);
            ToldPriority = Trouble != MemberHealthIssue.None || Candidacy?.IsFit == false ? -1 : Candidacy?.Priority ?? 1;
            return new HeartbeatReply(0, Id, beat.From, 1, Incarnation, beat.Round, IsProven)
            {
                Session = beat.Session, Candidacy = Candidacy, HealthIssue = Trouble,
            };
        }

        if (message is not AppendEntries append || IsStalled) return null;
        if (append.PreviousIndex <= Stored) return Store(append.PreviousIndex + append.Entries.Length, time);
        Speak(time);
        return CreateReply(append.PreviousIndex) with { IsSuccess = false, HintIndex = Stored, HintTerm = Math.Min(Stored, 1) };
    }

    public AppendEntriesReply Store(long index, long time)
    {
        Speak(time);
        Acknowledged = Stored = Math.Max(Stored, index);
        return CreateReply(Stored);
    }

    public AppendEntriesReply CreateReply(long index) => new(0, Id, new(1), 1, Incarnation, true, index, 0, 0, IsProven)
    {
        Session = Session,
    };

    private void Speak(long time)
    {
        if (ToldIncarnation != Incarnation) Acknowledged = Round = 0;
        (HeardAt, ToldIncarnation, ToldProven) = (time, Incarnation, IsProven);
    }
}
