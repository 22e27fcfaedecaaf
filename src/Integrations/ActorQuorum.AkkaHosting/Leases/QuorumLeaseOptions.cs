using System.Globalization;
using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Coordination;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Selects ActorQuorum's lease in <c>LeaseMajorityOption</c>, <c>ClusterSingletonOptions</c> and <c>ShardOptions</c>. Pass the same options
/// to <c>WithQuorumLease</c>.
/// </summary>
public sealed class QuorumLeaseOptions : LeaseOptionBase
{
    /// <summary>
    /// How long a lease remains held after its owner crashes or loses its connection to ActorQuorum (<c>heartbeat-timeout</c>). Must be
    /// between 2 seconds and 1 day. The default is 5 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a lease operation is retried while ActorQuorum does not respond (<c>lease-operation-timeout</c>). The default is 3 seconds,
    /// which is longer than an election takes.
    /// </summary>
    public TimeSpan OperationTimeout { get; set; } = TimeSpan.FromSeconds(3);

    /// <inheritdoc/>
    public override string ConfigPath => "akka.coordination.lease.actorquorum";

    /// <inheritdoc/>
    public override Type Class => typeof(QuorumLease);

    /// <summary>Adds the lease to the configuration of an actor system.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="setup">Not used.</param>
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null) => builder.AddHocon(
        string.Create(CultureInfo.InvariantCulture, $$"""
            {{ConfigPath}} {
              lease-class = "{{Class.FullName}}, {{Class.Assembly.GetName().Name}}"
              heartbeat-timeout = {{TimeToLive.TotalMilliseconds}}ms
              heartbeat-interval = {{TimeToLive.TotalMilliseconds / 3}}ms
              lease-operation-timeout = {{OperationTimeout.TotalMilliseconds}}ms
            }
            """),
        HoconAddMode.Prepend);
}
