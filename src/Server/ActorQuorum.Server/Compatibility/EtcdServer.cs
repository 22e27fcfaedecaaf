using ActorQuorum.Configuration;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server;

// An obsolete overload, kept so that applications built against earlier releases still work.
public sealed partial class EtcdServer
{
    [Obsolete("Use the overload that takes NodeOptions.", DiagnosticId = Obsoletion.Id)]
    public static Task<EtcdServer> StartAsync(
        IQuorumNode node, string clientAddress, LimitOptions limits, MetricsOptions metrics, ILoggerFactory loggers,
        CancellationToken cancellationToken) =>
        StartAsync(node, clientAddress, limits, metrics, new ServerOptions(), loggers, TimeProvider.System, cancellationToken);
}
