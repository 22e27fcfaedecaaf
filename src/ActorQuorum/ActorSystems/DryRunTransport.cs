using ActorQuorum.Configuration.Sources;
using ActorQuorum.Remoting.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using AkkaTransport = Akka.Remote.Transport.Transport;

namespace ActorQuorum.Hosting;

/// <summary>
/// An Akka.Remote transport for a dry run of the configuration (<see cref="NodeSystem.CheckAsync"/>). It constructs the configured
/// transport, so that the transport validates its settings, but never lets it listen or connect.
/// </summary>
internal sealed class DryRunTransport : AkkaTransport
{
    private readonly AkkaTransport _configured;

    public DryRunTransport(ActorSystem system, Config config)
    {
        var type = AkkaSettings.FindClass(config.GetString("trial-class"))!;
        _configured = (AkkaTransport)Activator.CreateInstance(type, system, config)!;
        System = system;
        Config = config;
        SchemeIdentifier = _configured.SchemeIdentifier;
        MaximumPayloadBytes = _configured.MaximumPayloadBytes;
    }

    /// <summary>
    /// Returns the settings with each enabled transport wrapped in this class. The original class name moves to <c>trial-class</c>.
    /// </summary>
    public static Config WrapAll(Config settings)
    {
        var complete = settings.WithFallback(AkkaKeys.Reference);
        foreach (var path in complete.GetStringList("akka.remote.enabled-transports"))
        {
            var name = complete.GetString($"{path}.transport-class");
            var wrapped =
                $$"""{{path}} { transport-class = "{{typeof(DryRunTransport).AssemblyQualifiedName}}", trial-class = "{{name}}" }""";
            settings = ConfigurationFactory.ParseString(wrapped).WithFallback(settings);
        }

        return settings;
    }

    public override async Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        if (_configured is SocketTransport sockets) await sockets.CheckListenAsync().ConfigureAwait(false);
        return (new(SchemeIdentifier, System.Name, Config.GetString("hostname", "localhost"), Config.GetInt("port")), new());
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<AssociationHandle> Associate(Address remoteAddress) =>
        Task.FromException<AssociationHandle>(new InvalidAssociationException("a check of the settings opens no connections"));

    public override Task<bool> Shutdown() => _configured.Shutdown();
}
