using ActorQuorum.Core.Raft;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Logs periodically why a node cannot vote yet: it is waiting for the other initial members, or for the cluster to accept its new data
/// directory. Without these lines, the node would seem to hang. The <see cref="ElectionActor"/> calls it on each tick.
/// </summary>
internal sealed class VoteEligibilityLogger(ILogger logger, string self, Func<MemberId, string> nameOf)
{
    private static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    /// <summary>Members that are started by hand come up a few seconds apart, so only a longer wait suggests a mistake.</summary>
    private static readonly TimeSpan RemedyDelay = TimeSpan.FromSeconds(10);

    private TimeSpan _nextLogAt = InitialDelay;
    private bool _couldVote;

    public void Check(RaftCore core, TimeSpan now)
    {
        if (core.CanVote)
        {
            if (!_couldVote) logger.LogDebug("{Node} can vote", self);
            _couldVote = true;
        }
        else if (now >= _nextLogAt)
        {
            _nextLogAt = now + Period;
            LogReason(core, now);
        }
    }

    private void LogReason(RaftCore core, TimeSpan now)
    {
        if (core.IsReplaced || !core.Leader.IsNone)
        {
            logger.LogInformation(
                "{Node} has a new data directory, and cannot vote until a majority of the other members has accepted it", self);
            return;
        }

        if (core.UnknownFounders.IsEmpty) return;
        var missing = string.Join(", ", core.UnknownFounders.Select(nameOf));
        if (now < RemedyDelay)
        {
            logger.LogInformation("{Node} is waiting for {Missing}, because the first start of a cluster needs all members", self, missing);
            return;
        }

        logger.LogInformation(
            "{Node} is waiting for {Missing}, because the first start of a cluster needs all members. Start them, or check their "
            + "addresses. If they already run as a cluster without this node, add it with `aq member add`, and restart it with "
            + "--join HOST:PORT (`aq etcd`: with --initial-cluster-state existing)",
            self, missing);
    }
}
