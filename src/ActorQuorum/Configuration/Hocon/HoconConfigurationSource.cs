using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>The Microsoft.Extensions.Configuration source behind <c>AddHoconFile</c>.</summary>
/// <remarks>
/// A host adds the environment variables and flags before the application can add a file. Inserting the file in front of them would make
/// the host rebuild all sources and lose the values that were set in code, so the file's provider applies them again instead.
/// </remarks>
internal sealed class HoconConfigurationSource(string path) : IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => new HoconConfigurationProvider(
        path, [.. builder.Sources.TakeWhile(source => source != this).Where(OverridesFiles).Select(source => source.Build(builder))]);

    /// <summary>Compares names, so that the node does not depend on the packages of these sources.</summary>
    private static bool OverridesFiles(IConfigurationSource source) =>
        source.GetType().Name is "EnvironmentVariablesConfigurationSource" or "CommandLineConfigurationSource";
}

/// <summary>Flattens the values of a HOCON file into keys and strings.</summary>
internal sealed class HoconConfigurationProvider(string path, IReadOnlyList<IConfigurationProvider> overrides) : ConfigurationProvider
{
    private Dictionary<string, (Origin Origin, string? Value)> _entries = [];

    /// <summary>The environment variables and flags that were added before the file, in their order. They override its values.</summary>
    public IReadOnlyList<IConfigurationProvider> Overrides => overrides;

    public override void Load()
    {
        _entries = new(StringComparer.OrdinalIgnoreCase);
        AddFields(null, HoconReader.ReadFile(path));
        Data = _entries.ToDictionary(e => e.Key, e => e.Value.Value, StringComparer.OrdinalIgnoreCase);
        foreach (var provider in overrides)
        {
            provider.Load();
            foreach (var key in _entries.Keys)
                if (provider.TryGet(key, out var value)) Data[key] = value;
        }
    }

    public override void Set(string key, string? value)
    {
        base.Set(key, value);
        foreach (var provider in overrides) provider.Set(key, value);
    }

    private void AddFields(string? parent, HoconObject fields)
    {
        foreach (var (key, field) in fields.Fields)
            Add(parent is null ? key : ConfigurationPath.Combine(parent, key), field.KeyOrigin, field.Value);
    }

    private void Add(string key, Origin origin, HoconValue value)
    {
        // An empty object or array has no child keys but must still appear. As in the JSON provider, {} maps to null and [] to "".
        switch (value)
        {
            case HoconObject { Fields.Count: > 0 } fields: AddFields(key, fields); break;
            case HoconArray { Items.Count: > 0 } array: AddItems(key, array); break;
            case HoconScalar { Kind: not ScalarKind.Null } scalar: AddValue(key, origin, scalar.Text); break;
            default: AddValue(key, origin, value is HoconArray ? "" : null); break;
        }
    }

    private void AddItems(string key, HoconArray array)
    {
        for (var i = 0; i < array.Items.Count; i++)
            Add(ConfigurationPath.Combine(key, i.ToString(CultureInfo.InvariantCulture)), array.Items[i].Origin, array.Items[i]);
    }

    private void AddValue(string key, Origin origin, string? value)
    {
        if (_entries.TryAdd(key, (origin, value))) return;
        throw origin.Error($"the key '{key}' is also at {_entries[key].Origin}. Keys are not case-sensitive here, so rename one of them.");
    }
}
