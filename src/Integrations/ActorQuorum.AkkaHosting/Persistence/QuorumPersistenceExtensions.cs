using ActorQuorum.AkkaHosting.Persistence.Access;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;

namespace ActorQuorum.AkkaHosting;

/// <summary>Adds ActorQuorum's Akka.Persistence plugins to an actor system that Akka.Hosting creates.</summary>
public static class QuorumPersistenceExtensions
{
    /// <summary>Adds the journal, the snapshot store and <see cref="QuorumReadJournal"/>. You must also call <c>WithQuorum</c>.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="options">The settings, or null for the defaults.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumPersistence(
        this AkkaConfigurationBuilder builder, QuorumPersistenceOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        options ??= new();
        builder.AddHocon(options.GetOverrides(), HoconAddMode.Prepend)
            .AddHocon(PluginSettings.GetDefaults(options.Identifier), HoconAddMode.Append);
        if (options.ConfigureSnapshotStore is { } snapshots) builder.WithSnapshot(new SnapshotStoreOptions(options), snapshots);
        return options.ConfigureJournal is { } configure ? builder.WithJournal(new AdapterOptions(options), configure) : builder;
    }

    /// <summary>Adds the journal, the snapshot store and <see cref="QuorumReadJournal"/>. You must also call <c>WithQuorum</c>.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="configure">A callback that configures the plugins.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithQuorumPersistence(
        this AkkaConfigurationBuilder builder, Action<QuorumPersistenceOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        var options = new QuorumPersistenceOptions();
        configure(options);
        return builder.WithQuorumPersistence(options);
    }

    /// <summary>
    /// Configures how the application connects to the additional clusters of a journal that is sharded over several clusters.
    /// </summary>
    /// <param name="builder">The builder.</param>
    /// <param name="clusters">The clusters. A later call replaces them.</param>
    /// <returns>The same builder.</returns>
    public static AkkaConfigurationBuilder WithJournalClusters(this AkkaConfigurationBuilder builder, JournalClusters clusters)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(clusters);
        return builder.AddSetup(clusters);
    }

    private sealed class SnapshotStoreOptions(QuorumPersistenceOptions options) : SnapshotOptions(options.IsDefault)
    {
        public override string Identifier { get; set; } = options.Identifier;

        protected override Config InternalDefaultConfig { get; } =
            PluginSettings.GetDefaults(options.Identifier).GetConfig(options.SnapshotPluginId);
    }

    /// <summary>The journal options that Akka.Persistence.Hosting requires in order to add event adapters.</summary>
    private sealed class AdapterOptions(QuorumPersistenceOptions options) : JournalOptions(options.IsDefault)
    {
        public override string Identifier { get; set; } = options.Identifier;

        protected override Config InternalDefaultConfig { get; } =
            PluginSettings.GetDefaults(options.Identifier).GetConfig(options.JournalPluginId);
    }
}
