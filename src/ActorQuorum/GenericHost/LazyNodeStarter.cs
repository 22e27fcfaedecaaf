using ActorQuorum.Configuration;
using ActorQuorum.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.GenericHost;

/// <summary>
/// Starts the host's <see cref="QuorumNode"/> lazily, when dependency injection first resolves it. Starting it from a hosted service would
/// be too late, because the host constructs all services before it starts any of them. Resolving the node blocks until the log has been
/// read.
/// </summary>
internal sealed class LazyNodeStarter(NodeOptions options, QuorumBuilder builder, IServiceProvider services)
{
    private readonly Lazy<QuorumNode> _node = new(() =>
    {
        var loggers = services.GetService<ILoggerFactory>() ?? NullLoggerFactory.Instance;

        // Startup can wait for a host name to resolve, and must be cancellable through the host, which has already taken over Ctrl-C and
        // SIGTERM.
        var stopping = services.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None;

        // Start on the thread pool, so that the application's synchronization context cannot cause a deadlock.
        return Scheduler.Wait(() => QuorumNode.OpenAsync(options, builder, loggers, new(options.Name), stopping));
    });

    public NodeOptions Options => options;

    public QuorumNode Node => _node.Value;

    /// <summary>
    /// Returns a starter for a single in-memory node with the same processors and limits, whose server listens on any free port.
    /// </summary>
    public LazyNodeStarter InMemory()
    {
        var local = NodeOptions.Local() with { Limits = options.Limits, Server = new() { ListenAddresses = ["127.0.0.1:0"] } };
        return new(local, builder, services);
    }
}
