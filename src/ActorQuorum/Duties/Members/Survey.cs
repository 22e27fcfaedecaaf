using System.Collections.Immutable;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Duties.Members;

/// <summary>
/// One member's result in a survey. The summary is null if the member did not reply. A connected member that does not reply is
/// hung or runs a different release.
/// </summary>
internal sealed record SurveyedMember(MemberInfo Member, bool IsConnected, NodeSummary? Summary)
{
    /// <summary>The highest feature level that the member supports. Null if it is not connected.</summary>
    public int? SupportedLevel { get; init; }
}

/// <summary>The status of all members, sorted by name, and the alarms known to the surveying node.</summary>
internal sealed record ClusterSurvey(ImmutableArray<SurveyedMember> Members, AlarmSet Alarms);

/// <summary>A pending status request to all reachable members. The NodeActor invokes the callback.</summary>
internal sealed class Survey(long number, TimeSpan deadline, Action<ImmutableArray<SurveyedMember>> answer)
{
    private readonly List<SurveyedMember> _members = [];
    private readonly HashSet<MemberId> _awaited = [];

    public long Number => number;

    public void Add(SurveyedMember member, bool expectsReply)
    {
        _members.Add(member);
        if (expectsReply) _awaited.Add(member.Member.Id);
    }

    public void AddAnswer(MemberId from, NodeSummary summary)
    {
        if (!_awaited.Remove(from)) return;
        var at = _members.FindIndex(member => member.Member.Id == from);
        _members[at] = _members[at] with { Summary = summary };
    }

    /// <summary>Reports the result and returns true if all members have replied or the deadline has passed.</summary>
    public bool TryComplete(TimeSpan now)
    {
        if (_awaited.Count > 0 && now < deadline) return false;
        answer([.. _members]);
        return true;
    }
}
