using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Journal;
using ActorQuorum.AkkaHosting.Persistence.Snapshots;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Snapshot;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Inspects and validates the HOCON configuration of the persistence plugins on one side (source or target) of a <see cref="JournalCopy"/>.
/// </summary>
/// <param name="systemConfig">The configuration of the actor system.</param>
/// <param name="plugins">The plugin IDs of this side.</param>
/// <param name="side">The name of the option for this side (<c>From</c> or <c>To</c>), for error messages.</param>
internal sealed class CopySettings(Config systemConfig, PersistencePlugins plugins, string side)
{
    public bool UsesQuorum => ListClasses().Any(type => type == typeof(QuorumJournal) || type == typeof(QuorumSnapshotStore));

    /// <summary>The journal's key prefix, or null if the journal is not ActorQuorum's.</summary>
    public string? QuorumKeyPrefix => FindClass(plugins.Journal) == typeof(QuorumJournal) ? GetKeyPrefix(plugins.Journal) : null;

    public bool HasEventsInMemory => typeof(MemoryJournal).IsAssignableFrom(FindClass(plugins.Journal));

    public bool HasSnapshotsInMemory => typeof(MemorySnapshotStore).IsAssignableFrom(FindClass(plugins.SnapshotStore));

    /// <exception cref="ArgumentException">A setting would make the copy fail, or change the events.</exception>
    public void Check()
    {
        var journal = GetClass(plugins.Journal, nameof(plugins.Journal), typeof(SnapshotStore), typeof(IReadJournalProvider));
        if (plugins.SnapshotStore is { } store)
            GetClass(store, nameof(plugins.SnapshotStore), typeof(AsyncWriteJournal), typeof(IReadJournalProvider));
        if (systemConfig.GetConfig(plugins.Journal).GetConfig("event-adapter-bindings") is { IsEmpty: false })
        {
            throw new ArgumentException(
                $"{plugins.Journal} has event adapters, which would change the copied events. Copy in an actor system without them.");
        }

        if (plugins.ReadJournal is not { } queries) return;
        GetClass(queries, nameof(plugins.ReadJournal), typeof(AsyncWriteJournal), typeof(SnapshotStore));
        if (!systemConfig.HasPath($"{queries}.write-plugin")) return;
        var read = systemConfig.GetString($"{queries}.write-plugin") is { Length: > 0 } id
            ? id
            : systemConfig.GetString("akka.persistence.journal.plugin");

        // The read journal must read the journal that is being copied: the same plugin class and, for ActorQuorum, the same key prefix.
        if (FindClass(read) != journal || (journal == typeof(QuorumJournal) && GetKeyPrefix(read) != GetKeyPrefix(plugins.Journal)))
        {
            throw new ArgumentException(
                $"{side}.ReadJournal reads '{read}'. Set {queries}.write-plugin = \"{plugins.Journal}\", or name another one.");
        }
    }

    /// <summary>Returns the lines of HOCON that the plugins need in a <see cref="RawPayloadSystem"/>.</summary>
    public IEnumerable<string> ListOverrides()
    {
        // Akka's replay filter would drop the events of an old writer that wrote again after a newer one.
        yield return $"{plugins.Journal}.replay-filter.mode = off";

        // Make the read journal use the same serializer as the journal. Akka caches the first serializer that it finds for a type, so a
        // query that chose another one would also change how later replays read the events.
        var serializer = systemConfig.GetString($"{plugins.Journal}.serializer");
        if (plugins.ReadJournal is not null && serializer is not null) yield return $"{plugins.ReadJournal}.serializer = \"{serializer}\"";
    }

    public IEnumerable<Type> ListClasses() => new[] { plugins.Journal, plugins.SnapshotStore }.Select(FindClass).OfType<Type>();

    private string GetKeyPrefix(string id) => new PluginSettings(systemConfig.GetConfig(id), PluginSettings.JournalSection).KeyPrefix;

    private Type? FindClass(string? id) =>
        !string.IsNullOrEmpty(id) && systemConfig.GetString($"{id}.class") is { Length: > 0 } name ? Type.GetType(name) : null;

    /// <summary>
    /// Returns a plugin's class. Throws if it is missing or is one of <paramref name="otherKinds"/>, which means that the plugin IDs were
    /// mixed up.
    /// </summary>
    private Type GetClass(string id, string part, params Type[] otherKinds)
    {
        var type = FindClass(id) ?? throw new ArgumentException(
            $"{side}.{part} is '{id}', but the setting {id}.class is missing, or names no class. "
            + "Check the plugin ID, and add the plugin's package and its default configuration.");
        return Array.Exists(otherKinds, type.IsAssignableTo)
            ? throw new ArgumentException($"{side}.{part} is '{id}', which is another kind of plugin. Check the order of the IDs.")
            : type;
    }
}
