using System.Text.Json;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.LiveSettings;

/// <summary>Expands the JSON object or array of a <see cref="ParsedSetting"/> into one value per path.</summary>
/// <param name="json">With <see cref="JsonSettings.AsSections"/>, a duplicate name is a problem. Otherwise the later value wins.</param>
/// <param name="lengthBudget">The limit for <see cref="ExpandedLength"/>, at which the expansion stops.</param>
internal sealed class SettingDocument(JsonSettings json, int lengthBudget)
{
    public const string NotADocument = "it is not a JSON object or array";

    private static readonly JsonDocumentOptions s_asInAppSettings =
        new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true };

    /// <summary>The values by name, or null if the text is not a document or exceeds the length budget.</summary>
    public Dictionary<string, string?>? Values { get; private set; }

    /// <summary>Why the text is not a valid document, or null. A document with a duplicate name has both values and a problem.</summary>
    public string? Problem { get; private set; } = NotADocument;

    public bool IsArray { get; private set; }

    /// <summary>The total length of the names that were built, even if the expansion has failed.</summary>
    public int ExpandedLength { get; private set; }

    public void Parse(string name, string text)
    {
        if (text.AsSpan().TrimStart() is not (['{' or '[', ..] or ['/', '/' or '*', ..])) return;
        try
        {
            using var document = JsonDocument.Parse(text, s_asInAppSettings);
            var root = document.RootElement;
            if (root.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array)) return;
            IsArray = root.ValueKind == JsonValueKind.Array;
            Problem = null;
            Values = new(StringComparer.OrdinalIgnoreCase);
            if (TryExpand(name, root)) return;
            Problem = "the JSON documents have too many values";
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            Problem = NotADocument;
        }

        Values = null;
    }

    /// <summary>Adds the values in an element. Returns false if their names exceed the length budget.</summary>
    private bool TryExpand(string name, JsonElement element)
    {
        ExpandedLength += name.Length;
        if (ExpandedLength > lengthBudget) return false;
        switch (element.ValueKind)
        {
            case JsonValueKind.Object:
                if (element.GetPropertyCount() == 0) Values![name] = null;
                return element.EnumerateObject().All(property => TryExpand($"{name}:{property.Name}", property.Value));
            case JsonValueKind.Array:
                if (element.GetArrayLength() == 0) Values![name] = "";
                return element.EnumerateArray().Index().All(child => TryExpand($"{name}:{child.Index}", child.Item));
            default:
                if (json == JsonSettings.AsSections && Values!.ContainsKey(name)) Problem = "it has a duplicate name";
                Values![name] = element.ValueKind == JsonValueKind.Null ? null : element.ToString();
                return true;
        }
    }
}
