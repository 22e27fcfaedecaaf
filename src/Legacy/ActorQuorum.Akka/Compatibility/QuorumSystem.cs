using Microsoft.Extensions.Logging;
using Serilog.Extensions.Logging;

namespace ActorQuorum.Akka;

/// <summary>Starts a node with its own actor system.</summary>
[Obsolete("Use QuorumNode.StartAsync. Every node has its own actor system.", DiagnosticId = Obsoletion.Id)]
public static class QuorumSystem
{
    public const string Name = "actorquorum";

    public static Task<QuorumNode> StartAsync(
        QuorumConfig config, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(config);
        return QuorumNode.StartAsync(config.Options, config.Configure, loggers ?? new SerilogLoggerFactory(), cancellationToken);
    }
}
