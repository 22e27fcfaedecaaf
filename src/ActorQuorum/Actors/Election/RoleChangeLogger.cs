using ActorQuorum.Core.Raft.Messages;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Logs the Raft role changes that the <see cref="ElectionActor"/> reports, each with its term and reason, and omits those that tell an
/// operator nothing new.
/// </summary>
internal sealed class RoleChangeLogger(ILogger logger, string self, Func<MemberId, string> nameOf)
{
    private Role _lastLoggedRole = Role.Follower;
    private (MemberId Leader, long Term) _followed;

    /// <summary>Whether this node has been the leader and has not heard from another leader since.</summary>
    private bool _wasLastLeader;

    /// <summary>Logs a role change, unless it adds nothing to the previous line.</summary>
    /// <param name="change">The change.</param>
    /// <param name="pause">Describes a recent process pause that may have caused the change, or is null.</param>
    public void Write(RoleChange change, string? pause = null)
    {
        if (change.To == Role.Leader) _wasLastLeader = true;
        else if (!change.Leader.IsNone) _wasLastLeader = false;
        if (change.To == Role.PreCandidate)
        {
            // Log a pre-vote only at debug level, because it changes nothing. If it succeeds, the change to candidate is logged below.
            logger.LogDebug("{Node} is requesting pre-votes in term {Term} ({Reason})", self, change.Term, Reason(change));
            return;
        }

        var from = _lastLoggedRole;
        _lastLoggedRole = change.To;
        if (from == change.To && change.To == Role.Follower)
        {
            // A follower that timed out and then heard from the same leader again has nothing new to log.
            if (change.Leader.IsNone || _followed == (change.Leader, change.Term)) return;
            _followed = (change.Leader, change.Term);
            if (pause is null) logger.LogInformation("{Node} follows {Leader} term {Term}", self, nameOf(change.Leader), change.Term);
            else logger.LogInformation("{Node} follows {Leader} term {Term} ({Reason})", self, nameOf(change.Leader), change.Term, pause);
        }
        else
        {
            var reason = pause is null ? Reason(change) : $"{Reason(change)}; {pause}";
            logger.LogInformation("{Node} {From} → {To} term {Term} ({Reason})", self, from, change.To, change.Term, reason);
        }
    }

    private string Reason(RoleChange change) => change.Cause switch
    {
        RoleCause.LeaderSilent or RoleCause.PreVotesWon when change.Other.IsNone => "no leader yet",
        RoleCause.LeaderSilent or RoleCause.PreVotesWon when _wasLastLeader => "no leader since it stepped down",
        RoleCause.LeaderSilent or RoleCause.PreVotesWon =>
            $"no message from {nameOf(change.Other)} for {change.Silence.TotalMilliseconds:F0} ms",
        RoleCause.VotesWon => $"votes {string.Join(", ", change.Votes.Select(nameOf).Order(StringComparer.Ordinal))}",
        RoleCause.ElectionLost => "lost the election",
        RoleCause.HigherTerm => $"{nameOf(change.Other)} has a higher term",
        RoleCause.LeaderHeard => $"{nameOf(change.Leader)} is the leader",
        RoleCause.QuorumLost => "lost contact with the majority",
        RoleCause.HandedOver => $"{nameOf(change.Other)} is handing over",
        RoleCause.Detached => "it is not a voter",
        _ => change.Cause.ToString(),
    };
}
