using System.Globalization;
using System.Text.Json;
using ActorQuorum.Stores;

namespace ActorQuorum.LiveSettings;

/// <summary>Turns keys into settings. A JSON object or array also gives a setting for each value in it.</summary>
internal static class SettingNames
{
    /// <summary>Each value repeats the names above it. Documents stay text once all such names together exceed this length.</summary>
    private const int MaxExpandedLength = 16 << 20;

    private static readonly JsonDocumentOptions s_asInAppSettings =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>A key overrides the values in documents. Of two keys for one setting, the later one counts.</summary>
    /// <param name="entries">The keys, in the store's order.</param>
    /// <param name="prefixBytes">The length of their common prefix.</param>
    /// <param name="warnings">Gets a text for each hidden key, and each document that cannot be read. They contain no values.</param>
    public static Dictionary<string, string?> Read(IEnumerable<StoreEntry> entries, int prefixBytes, ISet<string> warnings)
    {
        var keys = new Dictionary<string, StoreEntry>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in entries)
        {
            var name = new Bytes(entry.Key.Memory[prefixBytes..]).ToString().Replace('/', ':').TrimStart(':');
            if (keys.TryGetValue(name, out var hidden)) warnings.Add($"'{entry.Key}' hides '{hidden.Key}': delete one of them");
            if (name.Length > 0) keys[name] = entry;
        }

        var settings = new Dictionary<string, string?>(keys.Count, StringComparer.OrdinalIgnoreCase);
        var room = MaxExpandedLength;
        foreach (var (name, entry) in keys.OrderBy(key => key.Key.Length))
        {
            var text = entry.Value.ToString().TrimStart('\uFEFF');
            settings[name] = text;
            if (text.AsSpan().TrimStart() is not ['{' or '[', ..]) continue;
            try
            {
                using var document = JsonDocument.Parse(text, s_asInAppSettings);
                List<(string Name, string? Value)> values = [];
                Expand(name, document.RootElement, values, ref room);
                foreach (var value in values) settings[value.Name] = value.Value;
            }
            catch (Exception error) when (error is JsonException or InvalidOperationException)
            {
                // Ordinary text can begin with a bracket too, such as an IPv6 address. It seldom has quotes.
                if (room < 0) warnings.Add($"'{entry.Key}' stays text, because the JSON documents have too many values");
                else if (text.Contains('"', StringComparison.Ordinal)) warnings.Add($"'{entry.Key}' stays text, because it is not JSON");
            }
        }

        return settings;
    }

    private static void Expand(string name, JsonElement element, List<(string Name, string? Value)> values, ref int room)
    {
        room -= name.Length;
        if (room < 0) throw new JsonException();
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                foreach (var property in element.EnumerateObject()) Expand($"{name}:{property.Name}", property.Value, values, ref room);
                break;
            case JsonValueKind.Array:
                foreach (var (index, item) in element.EnumerateArray().Index())
                    Expand(string.Create(CultureInfo.InvariantCulture, $"{name}:{index}"), item, values, ref room);
                break;
            default:
                values.Add((name, element.ValueKind == JsonValueKind.Null ? null : element.ToString()));
                break;
        }
    }
}
