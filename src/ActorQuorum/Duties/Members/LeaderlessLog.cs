using ActorQuorum.Remoting;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Duties.Members;

/// <summary>
/// Logs a warning that lists the unreachable members when there has been no leader for a while. Also logs this node's removal.
/// </summary>
internal sealed class LeaderlessLog(ILogger logger, ReplicaView view, IPeers peers, Func<TimeSpan> clock) : IDuty
{
    /// <summary>How long the node must be leaderless before it warns. Elections finish sooner, even on a busy machine.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_period = TimeSpan.FromMinutes(1);

    private TimeSpan? _leaderlessSince;
    private TimeSpan _next;
    private bool _wasDetached;

    public void Tick()
    {
        var now = clock();
        if (view.IsDetached && !_wasDetached)
            logger.LogWarning(
                "{Node} was removed from the cluster. Stop it, or add it again (docs/operate/members.md)", view.Status.Self.Name);
        _wasDetached = view.IsDetached;

        // If this node cannot vote yet, the IdentityLog says why.
        if (!view.Core.Leader.IsNone || !view.Core.CanVote || view.IsDetached)
        {
            _leaderlessSince = null;
            return;
        }

        _leaderlessSince ??= now;
        if (now - _leaderlessSince < Timeout || now < _next) return;
        _next = now + s_period;
        Warn(now - _leaderlessSince.Value);
    }

    private void Warn(TimeSpan silence)
    {
        var (self, voters) = (view.Status.Self, view.Status.Members.Where(member => !member.IsLearner).ToList());
        var missing = voters.Where(voter => voter.Id != self.Id && !peers.GetConnectionStatus(voter.Id).IsConnected).ToList();
        var needed = (voters.Count / 2) + 1;
        if (voters.Count - missing.Count >= needed)
            logger.LogWarning(
                "{Node} has had no leader for {Seconds:0} s, although a majority of the members is connected",
                self.Name, silence.TotalSeconds);
        else
            logger.LogWarning(
                "{Node} has had no leader for {Seconds:0} s: {Needed} of {All} members are needed, but {Missing} cannot be reached",
                self.Name, silence.TotalSeconds, needed, voters.Count,
                string.Join(", ", missing.Select(member => $"{member.Name} ({peers.GetDialledAddress(member.Id) ?? member.PeerAddress})")));
    }
}
