using ActorQuorum.Node;
using Microsoft.Extensions.Logging;

namespace ActorQuorum;

// Graceful shutdown: before StopAsync, the node transfers its leadership and lets pending requests complete.
public sealed partial class QuorumNode
{
    internal static TimeSpan DrainTimeout { get; } = TimeSpan.FromSeconds(1);

    /// <summary>Whether this node is connected to a majority of the voters, or to a leader that may itself reach a majority.</summary>
    internal bool ReachesQuorum
    {
        get
        {
            var (status, peers) = (Status, Replica.Peers);
            var voters = status.Members.Where(member => !member.IsLearner).ToList();
            return 2 * voters.Count(voter => voter.Id == status.Self.Id || peers.GetConnectionStatus(voter.Id).IsConnected) > voters.Count
                || (status.Leader != status.Self.Id && peers.GetConnectionStatus(status.Leader).IsConnected);
        }
    }

    /// <summary>Transfers leadership, and waits for the pending requests, including those that followers have forwarded.</summary>
    /// <param name="cancellationToken">Ends the wait, without an exception.</param>
    internal async Task DrainAsync(CancellationToken cancellationToken)
    {
        if (IsLeader && Status.Members.Count(member => !member.IsLearner) > 1)
        {
            var timeout = DrainWait.GetTransferTimeout(_options.Election.Timeout);

            // Keep running until a new leader is known, because the successor may need this node's vote.
            _ = HandOverAsync(timeout);

            // The wait continues without a leader, because the election is part of the transfer.
            await new DrainWait(this, timeout, _services.Time, cancellationToken) { MaxTimeWithoutLeader = timeout }
                .UntilAsync(() => Status is { Leader.IsNone: false } status && status.Leader != status.Self.Id).ConfigureAwait(false);
            if (IsLeader && ReachesQuorum && !cancellationToken.IsCancellationRequested)
                _services.Logger.LogWarning(
                    "{Node} found no follower to transfer its leadership to within {Seconds} s. The other members will elect a leader",
                    _options.Name, timeout.TotalSeconds);
        }

        await new DrainWait(this, DrainTimeout, _services.Time, cancellationToken)
            .UntilAsync(() => _admission.IsIdle && _renewalAdmission.IsIdle && Actors.Pending.Count == 0).ConfigureAwait(false);
    }
}
