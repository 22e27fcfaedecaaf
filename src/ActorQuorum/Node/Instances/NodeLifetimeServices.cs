using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;
using ActorQuorum.RoleScripting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// The services that live as long as a <see cref="QuorumNode"/>. They are passed to each <see cref="RaftInstance"/>, and so survive an
/// in-process restart, such as the one after a reset or a repair.
/// </summary>
internal sealed record NodeLifetimeServices(NodeOptions Options, ILoggerFactory Loggers, QuorumBuilder Builder, RoleScripts Roles)
{
    public ILogger Logger { get; } = Loggers.CreateLogger("ActorQuorum.Node");

    /// <summary>
    /// The <see cref="QuorumNode"/> itself. Each <see cref="NodeStatus"/> refers to it, so that the server can find the node behind an
    /// application's wrapper.
    /// </summary>
    public object? Origin { get; init; }

    public OpeningProgress Opening { get; init; } = new(Options.Name);

    public NodeMetrics Metrics { get; } = new();

    public RemoteAccessMonitor RemoteAccess { get; } = new();

    public MemoryBudget Memory { get; } = MemoryBudget.Create(Options.Limits.ClientMemoryBytes);

    public IFileSystem Files { get; init; } = new LocalFileSystem();

    public TimeProvider Time { get; init; } = ThreadedTime.Instance;

    public Incarnations Incarnations { get; } = new(ThreadedTime.Instance);
}
