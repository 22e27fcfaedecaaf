using System.Collections.Immutable;
using System.Text.Unicode;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.LiveSettings;

/// <summary>
/// The value stored under one name in <see cref="StoredSettings"/>: plain text, or a JSON object or array (a document). An edit with a typo
/// keeps the last valid document instead of removing its values. An instance does not change after its construction.
/// </summary>
internal sealed class ParsedSetting
{
    /// <summary>Whether the key's first document was an array, or null if the key has never had a document.</summary>
    private readonly bool? _beganAsArray;

    public ParsedSetting(
        StoredSettings settings, ImmutableSortedDictionary<Bytes, StoreEntry> entries, ParsedSetting? previous, int lengthBudget)
    {
        Entries = entries;
        Entry = entries.Values.Last();
        var name = settings.GetName(Entry.Key);
        var text = ReadText(Entry.Value);
        foreach (var (key, _) in entries)
            if (key != Entry.Key)
                Warn($"hides '{key}': delete one of them");

        // A document in the prefix itself, or in a key that ends with a separator, has no section to expand into.
        if (name is "" or [.., ':'] && HasBracket(text))
            Reject("names no section, so its document has no effect: end the key with the section's name");
        if (name is "") return;
        if (text.Contains('\uFFFD') && !Utf8.IsValid(Entry.Value.Span))
            Warn("has bytes that are not valid UTF-8, which are read as U+FFFD: store the value as UTF-8");

        // A key that was deleted and created again does not inherit the earlier document.
        if (previous?.Entry.CreateRevision != Entry.CreateRevision) previous = null;
        var parsed = new SettingDocument(settings.Json, lengthBudget);
        parsed.Parse(name, text);
        ExpandedLength = parsed.ExpandedLength;
        Document = ChooseDocument(text, parsed, previous?.Document);
        _beganAsArray = previous?._beganAsArray ?? Document?.IsArray;

        if (Document is null || settings.Json == JsonSettings.AsSectionsAndText) Values.Add(new(name, text, name.Length));
        if (Document?.Values is null) return;
        foreach (var (path, value) in Document.Values) Values.Add(new(path, value, name.Length));
    }

    /// <summary>All keys that map to this name, such as <c>Title</c> and <c>title</c>.</summary>
    public ImmutableSortedDictionary<Bytes, StoreEntry> Entries { get; }

    /// <summary>The last of the <see cref="Entries"/> in the store's order, which hides the others.</summary>
    public StoreEntry Entry { get; }

    /// <summary>The document that is in use, or null for plain text.</summary>
    public SettingDocument? Document { get; }

    /// <summary>The text, followed by the document's values. An empty document has a value of the same name, but the text wins.</summary>
    public List<SettingValue> Values { get; } = new(capacity: 1);

    /// <summary>The part of the length budget that the stored text has used.</summary>
    public int ExpandedLength { get; }

    /// <summary>The messages for hidden keys and unusable values. They contain no values.</summary>
    public List<string> Warnings { get; } = [];

    /// <summary>Whether the stored document is malformed, ambiguous, too large or in a key without a section name.</summary>
    public bool IsRejected { get; private set; }

    public bool IsArrayInPlaceOfObject => Document is { IsArray: true } && _beganAsArray == false;

    private static bool HasBracket(string text) => text.AsSpan().ContainsAny("{}[]");

    /// <summary>Whether the text begins like <c>{"a": 1</c> or <c>["a"</c>.</summary>
    private static bool BeginsWithBracketAndQuote(string text) =>
        text.AsSpan().TrimStart() is ['{' or '[', .. var rest] && rest.TrimStart("{[ \t\r\n") is ['"', ..];

    /// <summary>Decodes a value. A value that was stored from a file can begin with a UTF-8 or UTF-16 byte order mark.</summary>
    private static string ReadText(Bytes value)
    {
        // The default buffers would take 3 KiB for each value.
        using var reader = new StreamReader(new MemoryStream(value.ToArray()), bufferSize: 128);
        return reader.ReadToEnd().TrimStart('\uFEFF');
    }

    /// <summary>Returns the document to use, or null if the value is read as plain text.</summary>
    private SettingDocument? ChooseDocument(string text, SettingDocument parsed, SettingDocument? lastValid)
    {
        if (parsed.Problem is null)
        {
            if (lastValid is not null && parsed.IsArray != lastValid.IsArray)
                Warn($"has changed to {(parsed.IsArray ? "an array" : "an object")}, so its settings have other names now");
            return parsed;
        }

        // A value that does not parse is a malformed document if it has a bracket and replaces a document. Without an earlier document,
        // brackets prove nothing, because IPv6 addresses and templates have them too.
        if (parsed.Problem == SettingDocument.NotADocument && !(lastValid is null ? BeginsWithBracketAndQuote(text) : HasBracket(text)))
        {
            // Warn of text that removes a document's settings, unless the text is a feature flag.
            if (lastValid is not null && !bool.TryParse(text, out _)) Warn($"is read as plain text, because {parsed.Problem}");
            return null;
        }

        if (lastValid is not null)
        {
            Reject($"keeps its previous values, because {parsed.Problem}. Correct it, or delete it");
            return lastValid;
        }

        Reject($"{(parsed.Values is null ? "is read as plain text" : "is ambiguous")}, because {parsed.Problem}");
        return parsed.Values is null ? null : parsed;
    }

    private void Warn(string warning) => Warnings.Add($"'{Entry.Key}' {warning}");

    private void Reject(string warning)
    {
        IsRejected = true;
        Warn(warning);
    }
}

/// <summary>A configuration value that a <see cref="ParsedSetting"/> contributes.</summary>
/// <param name="Name">The full path, such as <c>Shop:Title</c>.</param>
/// <param name="Text">The value, which is null for a JSON null or an empty object.</param>
/// <param name="Priority">
/// The length of the contributing setting's name, so that the key <c>Shop/Title</c> overrides the title in the document <c>Shop</c>.
/// </param>
internal readonly record struct SettingValue(string Name, string? Text, int Priority) : IComparable<SettingValue>
{
    public int CompareTo(SettingValue other)
    {
        var order = StringComparer.OrdinalIgnoreCase.Compare(Name, other.Name);
        return order == 0 ? Priority - other.Priority : order;
    }
}
