using System.Globalization;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Sources;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// The result of translating etcd's flags into ActorQuorum settings for <c>aq etcd</c>. Each setting records the flag that it came from, so
/// that errors and <c>--check</c> can name that flag.
/// </summary>
internal sealed class FlagTranslation(FlagSet flags)
{
    private const string Default = "etcd's default";

    private readonly List<Setting> _settings = [];

    public IReadOnlyList<Setting> Settings => _settings;

    /// <summary>The probable client addresses of the other members.</summary>
    public IReadOnlyList<string> JoinAddresses { get; set; } = [];

    /// <exception cref="ConfigurationException">A flag is invalid or rejected.</exception>
    public static FlagTranslation Of(FlagSet flags)
    {
        var translation = new FlagTranslation(flags);
        new NetworkFlags(flags, translation).Translate();
        new TuningFlags(flags, translation).Translate();
        return translation;
    }

    /// <param name="key">The key below <c>actorquorum</c>.</param>
    /// <param name="value">The value.</param>
    /// <param name="from">The flag, or null if the value is etcd's default.</param>
    public void Set(string key, object? value, FlagValue? from) => _settings.Add(
        Setting.Create(key, value is null ? null : Convert.ToString(value, CultureInfo.InvariantCulture), from?.Source ?? Default));

    /// <summary>Sets a key to the value of a flag, if the flag is given.</summary>
    public void Copy(string flag, string key)
    {
        if (flags[flag] is { } value) Set(key, value.Text, value);
    }
}
