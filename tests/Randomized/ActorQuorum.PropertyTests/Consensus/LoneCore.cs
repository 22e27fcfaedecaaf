using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>Member 1 of a cluster whose other members a test simulates. Times are in milliseconds.</summary>
internal sealed class LoneCore
{
    public const int ElectionTime = 300;

    /// <summary>The bounds of the log after all requested writes.</summary>
    private (long Base, long Last) _submitted;

    private (Role Role, MemberId Leader) _reported = (Role.Follower, MemberId.None);

    public LoneCore(RaftOptions options, DurableState durable)
    {
        Core = new(options, durable, TimeSpan.Zero);
        _submitted = (Core.Log.BaseIndex, Core.Log.LastIndex);
    }

    public RaftCore Core { get; }
    public long Now { get; set; }
    public TimeSpan Time => TimeSpan.FromMilliseconds(Now);
    public Queue<Persisted> Writes { get; } = [];

    public static RaftOptions CreateOptions(Random random, int members) => new()
    {
        Self = new(1), Incarnation = CoreCluster.GetIncarnation(1), Seed = (ulong)random.Next(),
        Members = [.. Enumerable.Range(1, members).Select(CoreCluster.Id)],
    };

    public override string ToString() =>
        $"at {Now} ms: {Core.Role} of term {Core.Term}, leader {Core.Leader}, vote {Core.Vote}, can vote: {Core.CanVote}, "
        + $"log {Core.Log.BaseIndex}..{Core.Log.LastIndex}, committed {Core.CommitIndex}, applied {Core.AppliedIndex}, "
        + $"accepts proposals: {Core.AcceptsProposals}, members {Core.Membership}";

    public void Step(RaftInput input)
    {
        Core.BeginTurn();
        Core.Step(Time, input);
    }

    /// <summary>The messages of the result include those that wait for the disk.</summary>
    public Effects EndTurn()
    {
        var effects = Core.EndTurn();
        if (effects.Persist is { } write)
        {
            Writes.Enqueue(new(write.LastIndex, write.Generation, write.Sequence));
            effects.Messages.AddRange(write.OnceDurable);
            _submitted = (write.Base?.Index ?? _submitted.Base, write.LastIndex);
        }

        Check.Equal((Core.Log.BaseIndex, Core.Log.LastIndex), _submitted, "a change of the log goes to the disk in its own turn");
        CheckRoleChanges(effects);
        return effects;
    }

    public Effects Turn(RaftInput input)
    {
        Step(input);
        return EndTurn();
    }

    public void Sync()
    {
        while (Writes.TryDequeue(out var write)) Turn(write);
    }

    /// <summary>Returns the messages of all ticks.</summary>
    public List<RaftMessage> Pass(int time)
    {
        List<RaftMessage> sent = [];
        for (var left = time; left > 0; left -= 50)
        {
            Now += 50;
            sent.AddRange(Turn(Tick.Instance).Messages);
        }

        return sent;
    }

    public void CheckFullTimeout() => Check.InRange(Core.NextDeadline - Time, CoreCluster.Timeout, 2 * CoreCluster.Timeout);

    public void AwaitPreVote()
    {
        for (var end = Now + 3 * ElectionTime; Core.Role == Role.Follower && Now < end; Now += 50) Turn(Tick.Instance);
        Core.Role.ShouldBe(Role.PreCandidate);
    }

    public RequestVoteReply CreateVote(Voter voter) =>
        new(0, voter.Id, Core.Self, Core.Term, voter.Incarnation, Core.Term, IsGranted: true, Core.Role == Role.PreCandidate)
        {
            RequestCopyId = Core.IsCopy ? 1ul : 0,
        };

    /// <summary>The node's log and its history of elections have each new role and leader.</summary>
    private void CheckRoleChanges(Effects effects)
    {
        foreach (var change in effects.RoleChanges)
        {
            Check.Equal(_reported.Role, change.From);
            Check.That(change.To is Role.Follower or Role.Leader || change.Leader.IsNone, this);
            Check.That(!(_reported == (Role.Follower, MemberId.None) && _reported == (change.To, change.Leader)), this);
            Check.That(change.Cause != RoleCause.HandedOver || change.Votes.IsEmpty, this);
            _reported = (change.To, change.Leader);
        }

        Check.Equal(_reported.Role, Core.Role);
        Check.That((Core.Leader.IsNone || Core.Leader == _reported.Leader), this);
    }
}
