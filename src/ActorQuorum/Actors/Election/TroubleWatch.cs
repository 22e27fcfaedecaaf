using ActorQuorum.Core.Raft;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>Logs the trouble of this node and of its followers once, and replaces a data directory that the cluster cannot use.</summary>
/// <param name="logger">The logger.</param>
/// <param name="nameOf">Returns the name of a member.</param>
/// <param name="replaceDirectory">Restarts the node with an empty data directory whose incarnation is above the given one.</param>
internal sealed class TroubleWatch(ILogger logger, Func<MemberId, string> nameOf, Action<ulong>? replaceDirectory)
{
    /// <summary>How long to wait before asking again, because a restart can fail.</summary>
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(10);

    private readonly Dictionary<MemberId, MemberTrouble> _logged = [];
    private TimeSpan _nextReplacement;

    public void Check(RaftCore core, TimeSpan now)
    {
        Report(core.Self, core.Trouble);
        if (!core.NeedsNewDirectory || now < _nextReplacement) return;
        _nextReplacement = now + s_retryPause;
        replaceDirectory?.Invoke(core.KnownIncarnation);
    }

    public void Report(MemberId member, MemberTrouble trouble)
    {
        if (_logged.GetValueOrDefault(member) == trouble) return;
        if (trouble == MemberTrouble.None)
        {
            _logged.Remove(member, out var ended);
            if (ended == MemberTrouble.DiskHung) logger.LogInformation("The disk of {Member} responds again", nameOf(member));
            return;
        }

        _logged[member] = trouble;
        logger.LogWarning("{Problem} {Remedy}", trouble.Describe(nameOf(member)), trouble.Advise());
    }
}
