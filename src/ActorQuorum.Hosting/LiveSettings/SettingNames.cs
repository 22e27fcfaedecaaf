using System.Globalization;
using System.Text.Json;
using ActorQuorum.Stores;

namespace ActorQuorum.LiveSettings;

/// <summary>Turns keys into settings. A JSON object or array also gives a setting for each value in it.</summary>
internal sealed class SettingNames
{
    /// <summary>Each value repeats the names above it. Documents stay text once all such names together exceed this length.</summary>
    private const int MaxExpandedLength = 16 << 20;

    private static readonly JsonDocumentOptions s_asInAppSettings =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>The values of each document, so that a typing error in its next version does not remove them.</summary>
    private Dictionary<Bytes, List<(string Name, string? Value)>> _documents = [];

    /// <summary>Whether a document has kept its previous values in the last read.</summary>
    public bool HasRefusedDocument { get; private set; }

    /// <summary>A key overrides the values in documents. Of two keys for one setting, the later one counts.</summary>
    /// <param name="entries">The keys, in the store's order.</param>
    /// <param name="prefixBytes">The length of their common prefix.</param>
    /// <param name="warnings">Gets a text for each hidden key, and each document that cannot be read. They contain no values.</param>
    public Dictionary<string, string?> Read(IEnumerable<StoreEntry> entries, int prefixBytes, ISet<string> warnings)
    {
        var keys = new Dictionary<string, StoreEntry>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in entries)
        {
            var name = new Bytes(entry.Key.Memory[prefixBytes..]).ToString().Replace('/', ':').TrimStart(':');
            if (keys.TryGetValue(name, out var hidden)) warnings.Add($"'{entry.Key}' hides '{hidden.Key}': delete one of them");
            if (name.Length > 0) keys[name] = entry;
        }

        var settings = new Dictionary<string, string?>(keys.Count, StringComparer.OrdinalIgnoreCase);
        var previous = _documents;
        _documents = [];
        var room = MaxExpandedLength;
        var hasRefused = false;
        foreach (var (name, entry) in keys.OrderBy(key => key.Key.Length))
        {
            var text = entry.Value.ToString().TrimStart('\uFEFF');
            settings[name] = text;
            if (text.AsSpan().TrimStart() is not ['{' or '[', ..]) continue;
            var values = TryExpand(name, text, ref room);
            if (values is null)
            {
                var reason = room < 0 ? "the JSON documents have too many values" : "it is not JSON";
                if (previous.TryGetValue(entry.Key, out values)) warnings.Add($"'{entry.Key}' keeps its previous values, because {reason}");
                else if (room < 0 || LooksLikeJson(text)) warnings.Add($"'{entry.Key}' stays text, because {reason}");
                if (values is null) continue;
                hasRefused = true;
            }

            _documents[entry.Key] = values;
            foreach (var value in values) settings[value.Name] = value.Value;
        }

        HasRefusedDocument = hasRefused;
        return settings;
    }

    /// <summary>Ordinary text can begin with a bracket too, such as an IPv6 address. A shell can have removed the quotes.</summary>
    private static bool LooksLikeJson(ReadOnlySpan<char> text) => text.Contains('"') || (text.TrimStart()[0] == '{' && text.Contains(':'));

    private static List<(string Name, string? Value)>? TryExpand(string name, string text, ref int room)
    {
        try
        {
            using var document = JsonDocument.Parse(text, s_asInAppSettings);
            List<(string Name, string? Value)> values = [];
            Expand(name, document.RootElement, values, ref room);
            return values;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return null;
        }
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
