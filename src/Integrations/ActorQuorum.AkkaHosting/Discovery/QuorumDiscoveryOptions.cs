using ActorQuorum.AkkaHosting.Discovery;
using Akka.Actor.Setup;
using Akka.Hosting;
using AkkaDiscovery = Akka.Discovery.Discovery;

namespace ActorQuorum.AkkaHosting;

/// <summary>Options for the Akka.Discovery method that keeps its entries in ActorQuorum. Each process registers one endpoint.</summary>
public sealed class QuorumDiscoveryOptions : IDiscoveryOptions
{
    /// <summary>
    /// The name of the method, which is also its section under <c>akka.discovery</c>. The default is <c>actorquorum</c>. To register a
    /// second endpoint, add the method again with another name.
    /// </summary>
    public string ConfigPath { get; set; } = "actorquorum";

    /// <summary>The class that implements the method.</summary>
    public Type Class => typeof(QuorumServiceDiscovery);

    /// <summary>Whether this is the default method (<c>akka.discovery.method</c>). The default is true.</summary>
    public bool IsDefaultPlugin { get; set; } = true;

    /// <summary>Whether this process only looks up others, and registers nothing (<c>read-only</c>).</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>The service that this process belongs to (<c>service-name</c>), or null for the actor system's name.</summary>
    public string? ServiceName { get; set; }

    /// <summary>The registered host (<c>public-hostname</c>), or null for the public host of Akka.Remote.</summary>
    public string? HostName { get; set; }

    /// <summary>
    /// The registered port (<c>public-port</c>), or null for the public port of Akka.Remote. Akka.Management's bootstrap needs the port
    /// of its HTTP endpoint.
    /// </summary>
    public int? Port { get; set; }

    /// <summary>The name of the port (<c>port-name</c>), or null if the endpoint matches lookups with any port name.</summary>
    public string? PortName { get; set; }

    /// <summary>
    /// How long the entry remains after the process crashes or loses its connection to ActorQuorum (<c>time-to-live</c>). Must be between 2
    /// seconds and 1 day. The default is 10 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Adds the method to an actor system, and registers the endpoint when the system starts.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="setup">Not used.</param>
    public void Apply(AkkaConfigurationBuilder builder, Setup? setup = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var method = ConfigPath;
        string?[] settings =
        [
            $"class = \"{Class.FullName}, {Class.Assembly.GetName().Name}\"",
            $"read-only = {IsReadOnly.ToHocon()}",
            TimeToLiveSetting.ToHocon(TimeToLive),
            ServiceName is null ? null : $"service-name = {ServiceName.ToHocon()}",
            HostName is null ? null : $"public-hostname = {HostName.ToHocon()}",
            Port is null ? null : $"public-port = {Port.ToHocon()}",
            PortName is null ? null : $"port-name = {PortName.ToHocon()}",
        ];
        builder.AddHocon($"akka.discovery.{method} {{\n{string.Join('\n', settings.OfType<string>())}\n}}", HoconAddMode.Prepend);
        if (IsDefaultPlugin) builder.AddHocon($"akka.discovery.method = {method.ToHocon()}", HoconAddMode.Prepend);
        builder.AddStartup((system, _) => { AkkaDiscovery.Get(system).LoadServiceDiscovery(method); });
    }
}
