using ActorQuorum.JournalFormats;
using Akka.Configuration;

namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// Reads and validates the HOCON settings of the journal, snapshot store or read journal plugin. Defaults come from the embedded resource
/// persistence.conf.
/// </summary>
internal sealed class PluginSettings(Config config, string section)
{
    public const string DefaultIdentifier = "actorquorum";
    public const string JournalSection = "akka.persistence.journal";
    public const string SnapshotSection = "akka.persistence.snapshot-store";
    public const string QuerySection = "akka.persistence.query.journal";

    private const int MinBytes = 1 << 10;
    private const int MaxBytes = 63 << 20;

    private readonly Config _config = config.WithFallback(GetDefaults(DefaultIdentifier).GetConfig($"{section}.{DefaultIdentifier}"));

    public string KeyPrefix =>
        _config.GetString("key-prefix") is { } prefix && PersistenceKeys.IsName(prefix)
            ? prefix
            : throw Invalid("key-prefix", PersistenceKeys.NameRule);

    /// <summary>Whether the index entries of several writes may be stored in one key.</summary>
    public IndexPacking Sharing => _config.GetString("shared-index")?.ToUpperInvariant() switch
    {
        "AUTO" => IndexPacking.Auto,
        "ON" or "TRUE" or "YES" => IndexPacking.On,
        "OFF" or "FALSE" or "NO" => IndexPacking.Off,
        _ => throw Invalid("shared-index", "use auto, on or off"),
    };

    public string WritePlugin => _config.GetString("write-plugin");

    public TimeSpan CallTimeout => _config.GetTimeSpan("circuit-breaker.call-timeout");

    /// <summary>The time after which the chunks of an unfinished snapshot may be deleted.</summary>
    public TimeSpan AbandonedAfter => _config.GetTimeSpan("abandoned-after") is { TotalMilliseconds: >= 100, TotalDays: <= 1 } time
        ? time
        : throw Invalid("abandoned-after", "use a time from 100ms to 1d");

    /// <summary>Returns the default settings of the three plugins with this identifier.</summary>
    public static Config GetDefaults(string identifier)
    {
        using var reader = new StreamReader(typeof(PluginSettings).Assembly.GetManifestResourceStream("persistence.conf")!);
        return ConfigurationFactory.ParseString(reader.ReadToEnd().Replace(DefaultIdentifier, identifier));
    }

    public int GetSize(string key) => _config.GetByteSize(key) is long size and >= MinBytes and <= MaxBytes
        ? (int)size
        : throw Invalid(key, "use a size from 1KiB to 63MiB");

    private ConfigurationException Invalid(string key, string remedy) =>
        new($"The setting {key} = '{_config.GetString(key)}' of an ActorQuorum plugin in {section} is invalid: {remedy}.");
}
