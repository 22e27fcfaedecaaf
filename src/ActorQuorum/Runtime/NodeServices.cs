using ActorQuorum.Configuration;
using ActorQuorum.Files;
using ActorQuorum.Hosting;
using ActorQuorum.Metrics;
using ActorQuorum.Roles;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Runtime;

/// <summary>The parts of a node that survive an in-process restart (solo, reset or repair).</summary>
internal sealed record NodeServices(NodeOptions Options, ILoggerFactory Loggers, QuorumBuilder Builder, RoleScripts Roles)
{
    public ILogger Logger { get; } = Loggers.CreateLogger("ActorQuorum.Node");

    public NodeTally Tally { get; } = new();

    public MemoryBudget Memory { get; } = MemoryBudget.Create(Options.Limits);

    public IFileSystem Files { get; } = new LocalFileSystem();

    public TimeProvider Time { get; init; } = NodeTime.Instance;

    public Incarnations Incarnations { get; } = new(NodeTime.Instance);
}
