using ActorQuorum.Voting;
using Akka;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Akka;

/// <summary>Starts a node of a broadcast election that leaves when the application's actor system terminates.</summary>
public static class VotingExtensions
{
    [Obsolete("Use VotingNode.StartAsync, and call LeaveAsync when your application stops.", DiagnosticId = Obsoletion.Id)]
    public static async Task<VotingNode> StartVoting(
        this ActorSystem system, VotingNodeOptions options, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        var node = await VotingNode.StartAsync(options, loggers ?? new EventStreamLoggers(system), cancellationToken).ConfigureAwait(false);
        CoordinatedShutdown.Get(system).AddTask(CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "actorquorum-voting", async () =>
        {
            await node.LeaveAsync().ConfigureAwait(false);
            return Done.Instance;
        });
        return node;
    }
}
