using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>The Microsoft.Extensions.Configuration source behind <c>AddHoconFile</c>.</summary>
internal sealed class HoconConfigurationSource(string path) : IConfigurationSource
{
    public IConfigurationProvider Build(IConfigurationBuilder builder) => new HoconConfigurationProvider(path);
}

/// <summary>Flattens the values of a HOCON file into keys and strings.</summary>
internal sealed class HoconConfigurationProvider(string path) : ConfigurationProvider
{
    private Dictionary<string, (Origin Origin, string? Value)> _entries = [];

    public override void Load()
    {
        _entries = new(StringComparer.OrdinalIgnoreCase);
        AddFields(null, HoconReader.ReadFile(path));
        Data = _entries.ToDictionary(e => e.Key, e => e.Value.Value, StringComparer.OrdinalIgnoreCase);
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
