using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;

namespace ActorQuorum.Duties.Members;

/// <summary>
/// Makes an unhealthy member as harmless as a dead one. The member transfers its leadership, and is drained while the others are a healthy
/// majority. A member that is behind is drained as long as any other member can serve, and returns only when it has caught up.
/// </summary>
internal sealed class Withdrawal(DutyContext context) : IDuty
{
    /// <summary>If all members have the same trouble, they have measured and reported it by then.</summary>
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(1.5);

    private const int MaxDoublings = 5;

    private readonly Replica _node = context.Node;
    private TimeSpan? _unfitSince;
    private TimeSpan? _crampedSince;
    private TimeSpan _nextHandOver;
    private int _attempts;
    private CatchUpProbe? _probe;

    public void Tick()
    {
        if (!context.IsLeading) _attempts = 0;
        var problems = _node.View.Problems;
        var cause = problems.Unfitness;
        _unfitSince = cause is null ? null : _unfitSince ?? context.Now;
        var isDue = context.Now - _unfitSince >= s_delay;
        if (isDue) HandOver(_node.IsFit);

        // Such a leader refuses events, and compacts the history early. As a follower, it harms nobody.
        _crampedSince = _node.Disk is { IsNearReserve: true } ? _crampedSince ?? context.Now : null;
        if (context.Now - _crampedSince >= s_delay) HandOver(_node.IsPeerWithFreeSpace);

        var withdraws = isDue && (_node.HasFitQuorumWithout(_node.Self)
            || (problems.All.Any(problem => problem.Kind.MakesStale()) && _node.CanOthersServe()));
        var isCatchingUp = !withdraws && problems.Find(ProblemKind.Withdrawn) is not null && _node.CanOthersServe() && !HasCaughtUp();
        if (!isCatchingUp) _probe = null;
        if (withdraws || isCatchingUp) problems.Set(Describe(cause));
        else problems.Clear(ProblemKind.Withdrawn);
    }

    /// <summary>A program that embeds this node cannot move. So its writes are refused only if they could not be answered.</summary>
    public Hold? Admit(Request request)
    {
        if (request is not { Kind: RequestKind.Command, IsForwarded: false } || _node.ExplainWhyStuck() is not { } reason) return null;

        // The caller can also be a client whose call was under way, and this error sends it to another member.
        return new(QuorumError.NoLeader, reason, CanWait: false);
    }

    private bool HasCaughtUp()
    {
        if (_probe is null or { HasSucceeded: false }) _probe = CatchUpProbe.Start(context);
        return _probe.HasSucceeded == true;
    }

    private NodeProblem Describe(NodeProblem? cause)
    {
        var drained = $"{_node.Name} is drained: it sends its clients to the other members";
        return cause is null
            ? new(ProblemKind.Withdrawn, $"{drained} until it has caught up with a leader.", "Wait, and start any member that is down.")
            : new(
                ProblemKind.Withdrawn, $"{drained}, because it has the problem {cause.Kind.ToName()}.",
                "Resolve that problem. The member then serves clients again automatically.");
    }

    /// <summary>A leader accepts no write during an attempt, so the pause doubles after each.</summary>
    private void HandOver(Func<MemberId, bool> isBetter)
    {
        if (!context.IsLeading || context.Now < _nextHandOver) return;
        var successors = _node.GetVoters().Where(isBetter).ToList();
        if (successors.Count == 0) return;
        _nextHandOver = context.Now + ((3 << Math.Min(_attempts, MaxDoublings)) * _node.Options.Election.Timeout);
        context.Tell(new HandOver(successors[_attempts++ % successors.Count]));
    }
}
