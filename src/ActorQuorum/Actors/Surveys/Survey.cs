using System.Collections.Immutable;
using ActorQuorum.KeyValues;

namespace ActorQuorum.Actors.Surveys;

/// <summary>The state of a member, as another node has received it.</summary>
/// <param name="Member">The member.</param>
/// <param name="IsConnected">Whether there is a connection. A connected member that does not answer has another release, or hangs.</param>
/// <param name="Summary">Its answer, or null.</param>
internal sealed record SurveyedMember(MemberInfo Member, bool IsConnected, NodeSummary? Summary);

/// <summary>The states of all members, as one node has received them.</summary>
/// <param name="Members">All members, sorted by name.</param>
/// <param name="Alarms">The alarms that the node has applied.</param>
internal sealed record ClusterSurvey(ImmutableArray<SurveyedMember> Members, AlarmSet Alarms);

/// <summary>A question to all members that a node can reach. It needs no leader.</summary>
/// <param name="number">The number of the question, from 1.</param>
/// <param name="deadline">When the node stops waiting for answers.</param>
/// <param name="answer">Gets the result. Called on the NodeActor's turn.</param>
internal sealed class Survey(long number, TimeSpan deadline, Action<ImmutableArray<SurveyedMember>> answer)
{
    private readonly List<SurveyedMember> _members = [];
    private readonly HashSet<MemberId> _awaited = [];

    /// <summary>The number of the question.</summary>
    public long Number => number;

    /// <summary>Adds a member.</summary>
    /// <param name="member">The member, with its summary if it is known already.</param>
    /// <param name="isAsked">Whether its answer is awaited.</param>
    public void Add(SurveyedMember member, bool isAsked)
    {
        _members.Add(member);
        if (isAsked) _awaited.Add(member.Member.Id);
    }

    /// <summary>Adds a member's answer.</summary>
    public void AddAnswer(MemberId from, NodeSummary summary)
    {
        if (!_awaited.Remove(from)) return;
        var at = _members.FindIndex(member => member.Member.Id == from);
        _members[at] = _members[at] with { Summary = summary };
    }

    /// <summary>Answers if every member has, or if it is too late for more answers.</summary>
    /// <returns>Whether the survey is over.</returns>
    public bool TryEnd(TimeSpan now)
    {
        if (_awaited.Count > 0 && now < deadline) return false;
        answer([.. _members]);
        return true;
    }
}
