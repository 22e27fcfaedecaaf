using ActorQuorum.Core.Raft;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>Logs why a node cannot vote yet. Otherwise a first start with a missing member would seem to hang.</summary>
internal sealed class IdentityLog(ILogger logger, string self, Func<MemberId, string> nameOf)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);
    private TimeSpan _next = Timeout;
    private bool _couldVote;

    public void Check(RaftCore core, TimeSpan now)
    {
        if (core.CanVote)
        {
            if (!_couldVote) logger.LogDebug("{Node} can vote", self);
            _couldVote = true;
        }
        else if (now >= _next)
        {
            _next = now + Period;
            LogReason(core);
        }
    }

    private void LogReason(RaftCore core)
    {
        var missingFounders = core.UnknownFounders;
        if (core.IsReplaced || !core.Leader.IsNone)
            logger.LogInformation(
                "{Node} has a new data directory, and cannot vote until a majority of the other members has accepted it", self);
        else if (!missingFounders.IsEmpty)
            logger.LogInformation(
                "{Node} is waiting for {Missing}: the first start needs all members, later starts need a majority. "
                + "If they already run as a cluster without this node, add it with `aq member add`, and restart it with --join HOST:PORT "
                + "(`aq etcd`: with --initial-cluster-state existing)",
                self, string.Join(", ", missingFounders.Select(nameOf)));
    }
}
