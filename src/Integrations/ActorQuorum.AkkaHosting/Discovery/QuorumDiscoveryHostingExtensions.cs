using ActorQuorum.AkkaHosting.Discovery;
using Akka.Hosting;

namespace ActorQuorum.AkkaHosting;

/// <summary>Lets the actor systems that Akka.Hosting creates find each other through ActorQuorum.</summary>
public static class QuorumDiscoveryHostingExtensions
{
    /// <summary>
    /// Makes this process join the Akka.Cluster that is registered in ActorQuorum, or bootstrap it if there is none. You must also call
    /// <c>WithQuorum</c> and <c>WithClustering</c>, and must not configure seed nodes.
    /// </summary>
    /// <remarks>A member that cannot reach ActorQuorum shuts down before a new Akka.Cluster can form.</remarks>
    /// <param name="builder">The builder.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumClusterFormation(
        this AkkaConfigurationBuilder builder, QuorumClusterFormationOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (options is not null)
            builder.AddHocon($"{QuorumClusterFormation.Section}.{TimeToLiveSetting.ToHocon(options.TimeToLive)}", HoconAddMode.Prepend);
        SeedNodeNotice.Hide(builder);
        return builder.WithExtension<QuorumClusterFormation>();
    }

    /// <summary>
    /// Makes this process join or bootstrap the Akka.Cluster. For details, see
    /// <see cref="WithQuorumClusterFormation(AkkaConfigurationBuilder, QuorumClusterFormationOptions?)"/>.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="configure">A callback that changes the settings.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumClusterFormation(
        this AkkaConfigurationBuilder builder, Action<QuorumClusterFormationOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new QuorumClusterFormationOptions();
        configure(options);
        return builder.WithQuorumClusterFormation(options);
    }

    /// <summary>
    /// Adds an Akka.Discovery method whose entries are leased keys in ActorQuorum, and registers this process. You must also call
    /// <c>WithQuorum</c>.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumDiscovery(
        this AkkaConfigurationBuilder builder, QuorumDiscoveryOptions? options = null)
    {
        (options ?? new()).Apply(builder);
        return builder;
    }

    /// <summary>
    /// Adds the Akka.Discovery method. For details, see
    /// <see cref="WithQuorumDiscovery(AkkaConfigurationBuilder, QuorumDiscoveryOptions?)"/>.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="configure">A callback that changes the settings.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumDiscovery(
        this AkkaConfigurationBuilder builder, Action<QuorumDiscoveryOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new QuorumDiscoveryOptions();
        configure(options);
        return builder.WithQuorumDiscovery(options);
    }
}
