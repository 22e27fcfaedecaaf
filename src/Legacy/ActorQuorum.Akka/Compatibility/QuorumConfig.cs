using ActorQuorum.Configuration;
using Akka.Configuration;

namespace ActorQuorum.Akka;

/// <summary>
/// The combined settings of a node and of the application's actor system, kept for code that was written for earlier releases.
/// </summary>
[Obsolete("Use NodeOptionsReader.Load for the node, and configure your actor system separately.", DiagnosticId = Obsoletion.Id)]
public sealed class QuorumConfig
{
    private static readonly Config s_defaults = ConfigurationFactory.ParseString("""
        akka.loggers = ["Akka.Logger.Serilog.SerilogLogger, Akka.Logger.Serilog"]
        akka.logger-formatter = "Akka.Logger.Serilog.SerilogLogMessageFormatter, Akka.Logger.Serilog"
        akka.log-dead-letters = off
        akka.log-dead-letters-during-shutdown = off
        """);

    private QuorumConfig(NodeOptions options, Config system)
    {
        // The node has its own actor system and takes only the akka.remote settings. The others, such as loggers or the provider, are meant
        // for the application's system.
        Options = options with { Akka = SelectRemoting(system) };
        System = system.WithFallback(s_defaults);
    }

    public NodeOptions Options { get; }

    /// <summary>The settings for <c>ActorSystem.Create</c>. The system opens no port and logs to Serilog, unless you change that.</summary>
    public Config System { get; }

    /// <summary>An optional callback that registers processors (command handlers that run on the leader).</summary>
    public Action<QuorumBuilder>? Configure { get; set; }

    /// <summary>Reads the <c>actorquorum</c> and <c>akka</c> sections of a file.</summary>
    public static QuorumConfig Load(string path, string? nodeName = null) => Of(NodeOptionsReader.Load(path, nodeName));

    public static QuorumConfig Of(NodeOptions options, Config? system = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new(options, (system ?? Config.Empty).WithFallback(options.Akka));
    }

    private static Config SelectRemoting(Config system) =>
        system.HasPath("akka.remote") ? system.GetConfig("akka.remote").Root.AtKey("remote").Root.AtKey("akka") : Config.Empty;
}
