using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Duties.Alarms;

/// <summary>Asks the UpkeepActor to save this node's state, which is then replaced by the leader's.</summary>
internal sealed record SetStateAside;

/// <summary>The leader's state has replaced this node's wrong one.</summary>
internal sealed record StateRepaired : DutyMessage;

/// <summary>
/// Takes a member out of service while its state differs, and has it repaired (docs/internals/state-machine.md, "Members that differ").
/// When two revisions differ, either can be the wrong one. So the members ask each other, and the majority decides.
/// </summary>
internal sealed class StateRepair(DutyContext context) : IDuty
{
    private static readonly TimeSpan s_askPeriod = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a member's answer counts. It is also the time that the others get to find that they all differ.</summary>
    private static readonly TimeSpan s_answerTime = TimeSpan.FromSeconds(2);

    private readonly Replica _node = context.Node;
    private readonly RevisionCheck _revisions = context.Node.Revisions;
    private readonly Dictionary<MemberId, (bool IsServing, TimeSpan At)> _answers = [];
    private TimeSpan _nextAskAt;

    /// <summary>Only a repair ends this, because revisions can become equal again while the keys still differ.</summary>
    private TimeSpan? _outvotedAt;

    private bool _isAccused;
    private bool _isRepairing;
    private bool _isShown;

    /// <summary>Whether the hash of this node's state has differed from the majority's.</summary>
    public void SetAccused(bool isAccused)
    {
        _isAccused = isAccused;
        Show();
    }

    public void Repair()
    {
        if (_isRepairing) return;
        _isRepairing = true;
        Show();
        _node.StorageLogger.LogError("{Node} is replacing its corrupt state with the leader's state", _node.Name);
        if (_node.Snapshots is null) _node.Repair?.Invoke();
        else context.Tell(new SetStateAside());
    }

    public void Tick()
    {
        if (!_node.IsDivergent && !_revisions.HasDisagreement()) return;
        foreach (var (member, answer) in _answers)
            if (context.Now - answer.At > s_answerTime)
                _answers.Remove(member);
        _revisions.KeepOnly(_answers.Keys);
        Decide();
        Show();
        if (context.Now < _nextAskAt) return;
        _nextAskAt = context.Now + s_askPeriod;
        foreach (var member in context.MemberIds.Where(member => member != _node.Self)) _node.Peers.Send(member, new SummaryRequest(0));
        var successor = context.MemberIds.FirstOrDefault(member => IsServing(member) && context.Membership.IsVoter(member));
        if (_node.IsDivergent && context.IsLeading && !successor.IsNone) context.Tell(new HandOver(successor));
    }

    public void Handle(object message)
    {
        switch (message)
        {
            case FromPeer(var from, SummaryReply { Summary: var summary }):
                _answers[from] = (summary.CanVote && !summary.Problems.Any(problem => problem.Is(ProblemKind.StateDiffers)), context.Now);
                _revisions.Compare(from, summary.AppliedIndex, summary.Revision, isLeader: false);
                break;
            case StateRepaired:
                _outvotedAt = null;
                _isRepairing = false;
                _revisions.IsInDoubt = false;
                SetAccused(false);
                break;
        }
    }

    /// <summary>Queries are refused when they are about to read the state.</summary>
    public Hold? Admit(Request request) => request.Kind == RequestKind.Command ? FindRefusal(_node, request) : null;

    /// <summary>A member that differs still handles alarms. Logins and changes of members use that query.</summary>
    public static Hold? FindRefusal(Replica node, Request request) =>
        node.IsDivergent && request.Payload.Span is not [_, (byte)CommandKind.Alarm, ..]
            ? new(QuorumError.NoLeader, $"the state of {node.Name} differs from that of other members; use another member", CanWait: false)
            : null;

    private bool IsServing(MemberId member) => _answers.GetValueOrDefault(member).IsServing;

    private void Decide()
    {
        var members = context.Membership;
        var leader = context.Core.Leader;
        if (members.Members.IsEmpty) return;

        // Members of an older release cannot be asked, and their leader's answers are what clients have seen.
        if (_revisions.IsInDoubt && _node.HasOlderLeader) Repair();
        if (members.IsQuorum(member => _revisions.AgreesWith(member) == false)) _outvotedAt ??= context.Now;
        var mayBeRight = _outvotedAt is null && members.IsQuorum(member => _revisions.AgreesWith(member) != false);
        var isConfirmed = members.IsQuorum(member => member == _node.Self || _revisions.AgreesWith(member) == true);

        // The report of this node's problem is what tells a leader that it may be wrong.
        var contradictsLeader = IsServing(leader) && _revisions.AgreesWith(leader) == false;
        if (!mayBeRight || contradictsLeader) _revisions.IsInDoubt = true;
        else if (isConfirmed) _revisions.IsInDoubt = false;
        if (context.Now - _outvotedAt >= s_answerTime && IsServing(leader) && members.IsQuorum(IsServing)) Repair();
    }

    private void Show()
    {
        _node.View.IsStateWrong = _isAccused || _isRepairing;
        if (_node.IsDivergent == _isShown) return;
        _isShown = !_isShown;
        _node.Store.Watches.SetSuspended(_isShown);
        if (!_isShown)
        {
            _node.View.Problems.Clear(ProblemKind.StateDiffers);
            return;
        }

        var problem = new NodeProblem(
            ProblemKind.StateDiffers, $"The state of {_node.Name} differs from that of other members, so it does not serve clients.",
            "Start any member that is down. If a majority agrees, the repair is automatic. "
            + "Otherwise save a backup from each member, and restore the best one (docs/operate/corruption.md).");
        _node.View.Problems.Set(problem);
    }
}
