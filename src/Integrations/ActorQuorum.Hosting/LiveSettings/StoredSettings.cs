using System.Collections.Immutable;
using ActorQuorum.Copies;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.LiveSettings;

/// <summary>
/// The settings of <see cref="QuorumConfigurationProvider"/> at one revision, as an immutable (persistent) data structure. The key
/// <c>Shop/Title</c> becomes the setting <c>Shop:Title</c>.
/// </summary>
/// <remarks>
/// Each name has one <see cref="ParsedSetting"/>, and the values of all settings are in one tree, sorted by name and then by priority.
/// An overridden value stays in the tree, so a change only replaces the values of its own setting. A lookup is a binary search, and a
/// section is a contiguous range.
/// </remarks>
/// <param name="Json">How documents are read.</param>
/// <param name="PrefixBytes">The length of the keys' common prefix.</param>
internal sealed record StoredSettings(JsonSettings Json, int PrefixBytes)
{
    private static readonly ImmutableSortedDictionary<string, ParsedSetting> s_none =
        ImmutableSortedDictionary.Create<string, ParsedSetting>(StringComparer.OrdinalIgnoreCase);

    private ImmutableSortedDictionary<string, ParsedSetting> _settings = s_none;
    private ImmutableSortedSet<SettingValue> _values = [];

    /// <summary>After the cluster was replaced by an empty one, the settings in use that the new cluster does not have yet.</summary>
    private ImmutableSortedDictionary<string, ParsedSetting> _retained = s_none;

    /// <summary>
    /// The remainder of the limit on the total length of the expanded names, each of which repeats its whole path. It is negative while a
    /// document is not expanded because of the limit.
    /// </summary>
    private int _lengthBudget = 16 << 20;

    public IEnumerable<string> Warnings => _settings.Values.SelectMany(setting => setting.Warnings);

    /// <summary>Why these settings differ from the stored keys, or null if they do not.</summary>
    public string? Problem
    {
        get
        {
            if (_retained.Values.FirstOrDefault()?.Entry is { } lost)
                return $"The cluster was replaced, and lacks settings such as '{lost.Key}'. Restore them, or restart to discard them.";
            return Rejected.Any() ? "A JSON document of the settings is invalid, so its new values are not in use." : null;
        }
    }

    private IEnumerable<ParsedSetting> Rejected => _settings.Values.Where(setting => setting.IsRejected);

    public string GetName(Bytes key) => new Bytes(key.Memory[PrefixBytes..]).ToString().Replace('/', ':').TrimStart(':');

    public ParsedSetting? Find(string name) => _settings.GetValueOrDefault(name);

    /// <summary>
    /// Whether a setting is plain text rather than a document. An empty key that was created only as a folder for other keys does not
    /// count.
    /// </summary>
    public bool IsText(string name) =>
        Find(name) is { Document: null, Values: [var value], Entry.Version: var version }
        && (value.Text is not "" || version > 1 || !ListValues($"{name}:").Any(child => child.Priority > name.Length));

    public bool TryGet(string name, out string? text)
    {
        // No value has this priority, so the search ends directly after the value that overrides all others of the name.
        var last = _values.ElementAtOrDefault(~_values.IndexOf(new(name, null, int.MaxValue)) - 1);
        var isFound = name.Equals(last.Name, StringComparison.OrdinalIgnoreCase);
        text = isFound ? last.Text : null;
        return isFound;
    }

    /// <summary>Lists the values whose names begin with <paramref name="prefix"/>, including overridden values.</summary>
    public IEnumerable<SettingValue> ListValues(string prefix) => _values.Skip(~_values.IndexOf(new(prefix, null, Priority: 0)))
        .TakeWhile(value => value.Name.StartsWith(prefix, StringComparison.OrdinalIgnoreCase));

    /// <summary>Lists the path segment that follows a prefix such as <c>Shop:</c>, once for each value below that prefix.</summary>
    public IEnumerable<string> ListChildKeys(string prefix) =>
        ListValues(prefix).Select(value => value.Name[prefix.Length..].Split(':', 2)[0]);

    /// <summary>Keeps each setting until its name is stored again, either as a key or within a valid document.</summary>
    public StoredSettings Retain() => this with { _retained = _settings };

    /// <summary>Returns the settings after the changes. The first load is a put of each key.</summary>
    /// <param name="changes">The puts and deletes, in order.</param>
    /// <param name="warn">Receives each warning that its setting did not have before.</param>
    public StoredSettings Apply(IEnumerable<StoreChange> changes, Action<string> warn)
    {
        // A document that has exceeded the limit is parsed again, because the changes may free enough of the budget.
        if (_lengthBudget < 0)
            changes = Rejected.Except(_retained.Values).Select(each => new StoreChange(each.Entry.Key, each.Entry, null)).Concat(changes);

        // Shorter names get the budget first, and only after all changed settings have returned their part of it.
        var changesByName = changes.GroupBy(change => GetName(change.Key), StringComparer.OrdinalIgnoreCase).ToList();
        var settings = _settings.ToBuilder();
        var values = _values.ToBuilder();
        var next = this with { };
        foreach (var group in changesByName) Remove(group.Key);
        foreach (var group in changesByName.OrderBy(group => group.Key.Length))
        {
            // Find the keys that now map to the name. Retained keys are not in the store, so they are dropped.
            var previous = Find(group.Key);
            var entries = previous?.Entries ?? ImmutableSortedDictionary.Create<Bytes, StoreEntry>(LocalCopy.KeyOrder);
            if (_retained.ContainsKey(group.Key)) entries = entries.Clear();
            foreach (var (key, entry, _) in group) entries = entry is null ? entries.Remove(key) : entries.SetItem(key, entry);
            if (entries.IsEmpty) continue;

            var setting = new ParsedSetting(this, entries, previous, next._lengthBudget);
            Add(group.Key, setting);
            foreach (var warning in setting.Warnings)
                if (previous?.Warnings.Contains(warning) != true)
                    warn(warning);
        }

        return next with { _settings = settings.ToImmutable(), _values = values.ToImmutable() };

        void Remove(string name)
        {
            if (!settings.Remove(name, out var removed)) return;
            values.ExceptWith(removed.Values);
            next._retained = next._retained.Remove(name);
            next._lengthBudget += removed.ExpandedLength;
        }

        void Add(string name, ParsedSetting added)
        {
            settings[name] = added;
            next._lengthBudget -= added.ExpandedLength;
            foreach (var value in added.Values)
            {
                // A retained key would override the value that this document restores.
                if (!added.IsRejected && next._retained.ContainsKey(value.Name)) Remove(value.Name);
                values.Add(value);
            }
        }
    }
}
