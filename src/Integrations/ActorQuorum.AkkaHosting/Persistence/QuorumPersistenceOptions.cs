using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.JournalFormats;
using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace ActorQuorum.AkkaHosting;

/// <summary>
/// Configures one set of ActorQuorum's Akka.Persistence plugins: a journal, a snapshot store and a read journal. Pass it to
/// <c>WithQuorumPersistence</c>, or call <see cref="ToConfig"/> if you do not use Akka.Hosting.
/// </summary>
public sealed class QuorumPersistenceOptions
{
    /// <summary>
    /// The last segment of the plugin IDs. The default is <c>actorquorum</c>. Each additional set of plugins needs its own identifier.
    /// </summary>
    /// <exception cref="ArgumentException">The value is not 1 to 64 letters, digits, hyphens and underscores.</exception>
    public string Identifier
    {
        get;
        set => field = PersistenceKeys.IsName(value) && !value.Contains('.')
            ? value
            : throw new ArgumentException($"'{value}' is not an identifier: use 1 to 64 letters, digits, hyphens and underscores.");
    } = PluginSettings.DefaultIdentifier;

    /// <summary>
    /// The prefix of the plugins' keys, which separates applications that share a cluster. If null, the setting <c>key-prefix</c> is used,
    /// which defaults to the identifier.
    /// </summary>
    /// <exception cref="ArgumentException">The value is not 1 to 64 letters, digits, dots, hyphens and underscores.</exception>
    public string? KeyPrefix
    {
        get;
        set => field = value is null || PersistenceKeys.IsName(value)
            ? value
            : throw new ArgumentException($"'{value}' is not a key prefix: {PersistenceKeys.NameRule}.");
    }

    /// <summary>Whether these are the default plugins, which actors use unless they set a plugin ID. The default is true.</summary>
    public bool IsDefault { get; set; } = true;

    /// <summary>Adds event adapters and a health check to the journal. Only <c>WithQuorumPersistence</c> calls it.</summary>
    public Action<AkkaPersistenceJournalBuilder>? ConfigureJournal { get; set; }

    /// <summary>Adds a health check to the snapshot store. Only <c>WithQuorumPersistence</c> calls it.</summary>
    public Action<AkkaPersistenceSnapshotBuilder>? ConfigureSnapshotStore { get; set; }

    /// <summary>The value for an actor's <c>JournalPluginId</c>.</summary>
    public string JournalPluginId => $"{PluginSettings.JournalSection}.{Identifier}";

    /// <summary>The value for an actor's <c>SnapshotPluginId</c>.</summary>
    public string SnapshotPluginId => $"{PluginSettings.SnapshotSection}.{Identifier}";

    /// <summary>The argument for <c>ReadJournalFor</c>.</summary>
    public string ReadJournalPluginId => $"{PluginSettings.QuerySection}.{Identifier}";

    /// <summary>Creates the plugins' configuration, for an application that does not use Akka.Hosting.</summary>
    /// <returns>The configuration. Use it as the fallback of your own.</returns>
    public Config ToConfig() => GetOverrides().WithFallback(PluginSettings.GetDefaults(Identifier));

    internal Config GetOverrides() => ConfigurationFactory.ParseString(
        (IsDefault ? $"{PluginSettings.JournalSection}.plugin = \"{JournalPluginId}\"\n" : "")
        + (IsDefault ? $"{PluginSettings.SnapshotSection}.plugin = \"{SnapshotPluginId}\"\n" : "")
        + (KeyPrefix is null ? "" : $"{JournalPluginId}.key-prefix = \"{KeyPrefix}\"\n{SnapshotPluginId}.key-prefix = \"{KeyPrefix}\"\n")
        + $"{ReadJournalPluginId}.write-plugin = \"{JournalPluginId}\"");
}
