using System.Globalization;
using System.Text.Json;
using System.Text.Unicode;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.LiveSettings;

/// <summary>
/// Converts stored keys to the settings of <see cref="QuorumConfigurationProvider"/>. The key <c>Shop/Title</c> becomes the setting
/// <c>Shop:Title</c>, and a value that is a JSON object or array (a document) is also expanded into one setting per value, as in
/// <c>appsettings.json</c>.
/// </summary>
/// <remarks>
/// The instance remembers the last valid version of each document, so that an edit with a typo keeps the previous values instead of
/// removing them. It also records which settings are plain text and which are documents, so that options of the wrong shape can be
/// rejected.
/// </remarks>
internal sealed class SettingNames(JsonSettings json)
{
    /// <summary>
    /// Limits the total length of the expanded setting names, each of which repeats its whole path. Documents beyond the limit are not
    /// expanded.
    /// </summary>
    private const int MaxExpandedLength = 16 << 20;

    private const string NotADocument = "it is not a JSON object or array";

    private static readonly JsonDocumentOptions s_asInAppSettings =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>The last valid version of each document, by setting name.</summary>
    private volatile Dictionary<string, Document> _documents = [];

    private volatile HashSet<string> _plainTextNames = [];

    /// <summary>Whether the first document in each existing key was an array. It reveals an array that has replaced an object.</summary>
    private Dictionary<(Bytes Key, long CreatedAt), bool> _beganAsArray = [];

    /// <summary>
    /// Whether the last <see cref="Read"/> found a document that is malformed, ambiguous, too large or in a key without a section name.
    /// </summary>
    public bool HasRejectedDocument { get; private set; }

    public static string GetName(StoreEntry entry, int prefixBytes) =>
        new Bytes(entry.Key.Memory[prefixBytes..]).ToString().Replace('/', ':').TrimStart(':');

    /// <summary>
    /// Whether a setting is plain text rather than a document. An empty key that was created only as a folder for other keys does not
    /// count.
    /// </summary>
    public bool IsText(string name) => _plainTextNames.Contains(name);

    public bool IsDocument(string name) => _documents.ContainsKey(name);

    public bool IsArrayInPlaceOfObject(string name) => _documents.GetValueOrDefault(name) is { IsArray: true, BeganAsArray: false };

    /// <summary>
    /// Returns the settings by name. A key overrides the same setting within a document, and if two keys map to one setting, the later key
    /// wins.
    /// </summary>
    /// <param name="entries">The keys, in the store's order.</param>
    /// <param name="prefixBytes">The length of their common prefix.</param>
    /// <param name="warnings">
    /// Receives a message for each overridden key and each unusable document. The messages contain no values.
    /// </param>
    public Dictionary<string, string?> Read(IEnumerable<StoreEntry> entries, int prefixBytes, ISet<string> warnings)
    {
        var hasRejected = false;
        var keys = new Dictionary<string, StoreEntry>(StringComparer.OrdinalIgnoreCase);
        foreach (var entry in entries)
        {
            var name = GetName(entry, prefixBytes);
            if (keys.TryGetValue(name, out var hidden)) warnings.Add($"'{entry.Key}' hides '{hidden.Key}': delete one of them");
            if (name.Length > 0) keys[name] = entry;

            // A document in the prefix itself, or in a key that ends with a separator, has no section to expand into.
            if (name is not ("" or [.., ':']) || !HasBracket(ReadText(entry.Value))) continue;
            warnings.Add($"'{entry.Key}' names no section, so its document has no effect: end the key with the section's name");
            hasRejected = true;
        }

        var settings = new Dictionary<string, string?>(keys.Count, StringComparer.OrdinalIgnoreCase);
        var documents = new Dictionary<string, Document>(StringComparer.OrdinalIgnoreCase);
        var sorted = new Lazy<List<string>>(() => [.. keys.Keys.Order(StringComparer.OrdinalIgnoreCase)]);
        var beganAsArray = new Dictionary<(Bytes, long), bool>();
        var lengthBudget = MaxExpandedLength;
        var plainTextNames = new HashSet<string>(keys.Count, StringComparer.OrdinalIgnoreCase);

        // Shorter names come first, so that the key Shop/Title overrides the Title in the document Shop.
        foreach (var (name, entry) in keys.OrderBy(key => key.Key.Length))
        {
            var text = ReadText(entry.Value);
            if (text.Contains('\uFFFD') && !Utf8.IsValid(entry.Value.Span))
                warnings.Add($"'{entry.Key}' has bytes that are not valid UTF-8, which are read as U+FFFD: store the value as UTF-8");
            var values = TryExpand(name, text, ref lengthBudget, out var isArray, out var problem);

            // A key that was deleted and created again does not inherit the earlier document.
            var previous = _documents.TryGetValue(name, out var known) && known.CreatedAt == entry.CreateRevision ? known : null;

            // A value that does not parse is a malformed document if it has a bracket and replaces a document. Without an earlier document,
            // brackets prove nothing, because IPv6 addresses and templates have them too.
            var isPlainValue = problem == NotADocument && !(previous is null ? BeginsWithBracketAndQuote(text) : HasBracket(text));

            // Warn of text that removes a document's settings, unless the text is a feature flag.
            if (isPlainValue && previous is not null && !bool.TryParse(text, out _))
                warnings.Add($"'{entry.Key}' is read as plain text, because {problem}");
            if (isPlainValue) problem = null;
            if (problem is null && values is not null && previous is not null && isArray != previous.IsArray)
                warnings.Add($"'{entry.Key}' has changed to {(isArray ? "an array" : "an object")}, so its settings have other names now");
            if (problem is not null && previous is not null)
            {
                warnings.Add($"'{entry.Key}' keeps its previous values, because {problem}. Correct it, or delete it");
                values = previous.Values;
                isArray = previous.IsArray;
                hasRejected = true;
            }
            else if (problem is not null)
            {
                warnings.Add($"'{entry.Key}' {(values is null ? "is read as plain text" : "is ambiguous")}, because {problem}");
                hasRejected = true;
            }

            // Record what the setting is. Null values mean that it is not a document. It is then plain text, unless it is an empty key that
            // was never overwritten and only serves as a folder.
            var id = (entry.Key, entry.CreateRevision);
            if (values is not null || _beganAsArray.ContainsKey(id)) beganAsArray[id] = _beganAsArray.GetValueOrDefault(id, isArray);
            if (values is not null) documents[name] = new(entry.CreateRevision, isArray, beganAsArray[id], values);
            else if (text.Length > 0 || entry.Version > 1 || !IsFolder(name, sorted.Value)) plainTextNames.Add(name);
            foreach (var value in values ?? []) settings[value.Name] = value.Value;
            if (values is null || json == JsonSettings.AsSectionsAndText) settings[name] = text;
        }

        _documents = documents;
        _plainTextNames = plainTextNames;
        _beganAsArray = beganAsArray;
        HasRejectedDocument = hasRejected;
        return settings;
    }

    private static bool HasBracket(string text) => text.AsSpan().ContainsAny("{}[]");

    /// <summary>Whether the text begins like <c>{"a": 1</c> or <c>["a"</c>.</summary>
    private static bool BeginsWithBracketAndQuote(string text) =>
        text.AsSpan().TrimStart() is ['{' or '[', .. var rest] && rest.TrimStart("{[ \t\r\n") is ['"', ..];

    /// <summary>Whether any of the sorted setting names lies below <paramref name="name"/>.</summary>
    private static bool IsFolder(string name, List<string> sorted)
    {
        var at = sorted.BinarySearch($"{name}:", StringComparer.OrdinalIgnoreCase);
        return at >= 0 || (~at < sorted.Count && sorted[~at].StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Decodes a value. A value that was stored from a file can begin with a UTF-8 or UTF-16 byte order mark.</summary>
    private static string ReadText(Bytes value)
    {
        // Each change reads all values again, and the default buffers would take 3 KiB for each.
        using var reader = new StreamReader(new MemoryStream(value.Span.ToArray()), bufferSize: 128);
        return reader.ReadToEnd().TrimStart('\uFEFF');
    }

    /// <summary>
    /// Returns the settings in a document, or null and a <paramref name="problem"/> if the text is not a document or exceeds the length
    /// budget. A document with a duplicate name returns both its settings and a problem.
    /// </summary>
    private List<Setting>? TryExpand(string name, string text, ref int lengthBudget, out bool isArray, out string? problem)
    {
        problem = NotADocument;
        isArray = false;
        if (text.AsSpan().TrimStart() is not (['{' or '[', ..] or ['/', '/' or '*', ..])) return null;
        try
        {
            using var document = JsonDocument.Parse(text, s_asInAppSettings);
            if (document.RootElement.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)) return null;
            isArray = document.RootElement.ValueKind == JsonValueKind.Array;
            List<Setting> values = [];
            Expand(name, document.RootElement, values, ref lengthBudget);
            var names = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
            var isAmbiguous = json == JsonSettings.AsSections && values.Exists(value => !names.Add(value.Name) && !value.IsSection);
            problem = lengthBudget < 0 ? "the JSON documents have too many values" : isAmbiguous ? "it has a duplicate name" : null;
            return lengthBudget < 0 ? null : values;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    private static void Expand(string name, JsonElement element, List<Setting> values, ref int lengthBudget)
    {
        lengthBudget -= name.Length;
        if (lengthBudget < 0) return;
        switch (element.ValueKind)
        {
            case JsonValueKind.Object when element.GetPropertyCount() == 0:
                values.Add(new(name, null, IsSection: true));
                break;
            case JsonValueKind.Array when element.GetArrayLength() == 0:
                values.Add(new(name, "", IsSection: true));
                break;
            case JsonValueKind.Object:
                foreach (var property in element.EnumerateObject())
                    if (lengthBudget >= 0)
                        Expand($"{name}:{property.Name}", property.Value, values, ref lengthBudget);
                break;
            case JsonValueKind.Array:
                foreach (var (index, item) in element.EnumerateArray().Index())
                    if (lengthBudget >= 0)
                        Expand(string.Create(CultureInfo.InvariantCulture, $"{name}:{index}"), item, values, ref lengthBudget);
                break;
            default:
                values.Add(new(name, element.ValueKind == JsonValueKind.Null ? null : element.ToString()));
                break;
        }
    }

    private readonly record struct Setting(string Name, string? Value, bool IsSection = false);

    private sealed record Document(long CreatedAt, bool IsArray, bool BeganAsArray, List<Setting> Values);
}
