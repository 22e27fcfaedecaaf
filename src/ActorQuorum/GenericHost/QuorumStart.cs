using ActorQuorum.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Starts the node when it is first resolved. A hosted service would start it too late, because the host constructs all services
/// before starting any. This blocks until the log has been read, which the host would have to wait for anyway.
/// </summary>
internal sealed class QuorumStart(NodeOptions options, QuorumBuilder builder, IServiceProvider services)
{
    private readonly Lazy<QuorumNode> _node = new(() =>
    {
        var loggers = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;

        // Start on the thread pool, so that the application's synchronization context cannot cause a deadlock.
        return Task.Run(() => QuorumNode.StartAsync(options, builder, loggers, CancellationToken.None)).GetAwaiter().GetResult();
    });

    public NodeOptions Options => options;

    public QuorumNode Node => _node.Value;
}
