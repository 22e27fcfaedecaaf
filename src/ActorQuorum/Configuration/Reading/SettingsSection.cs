using System.Globalization;
using System.Text.Json;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Typed access to one section of a node's configuration. Each getter validates the type and range of a value, and throws a
/// <see cref="ConfigurationException"/> with the value's file and line. Keys that are missing from <paramref name="values"/> are read from
/// the defaults in <paramref name="reference"/>.
/// </summary>
internal sealed class SettingsSection(string path, HoconObject values, HoconObject reference, Origin fallback)
{
    private static readonly Dictionary<string, bool> Flags = new(StringComparer.OrdinalIgnoreCase)
    {
        ["true"] = true,
        ["false"] = false,
        ["on"] = true,
        ["off"] = false,
        ["yes"] = true,
        ["no"] = false,
        ["1"] = true,
        ["0"] = false,
    };

    private static readonly HashSet<string> OffWords =
        new(["off", "never", "none", "disabled", "false", "no"], StringComparer.OrdinalIgnoreCase);

    public string GetPath(string key) => path.Length == 0 ? key : $"{path}.{key}";

    public HoconField Field(string key) => values.Fields.GetValueOrDefault(key) ?? reference.Fields[key];

    public bool IsSet(string key) => Field(key).KeyOrigin.File != ReferenceConfiguration.Name;

    public bool IsNull(string key) => Field(key).Value is HoconScalar { Kind: ScalarKind.Null };

    /// <summary>Whether a limit or an interval is turned off, with null or with a word such as <c>off</c>.</summary>
    public bool IsOff(string key) => IsNull(key) || (Field(key).Value is HoconScalar scalar && OffWords.Contains(scalar.Text));

    /// <summary>Creates an error for a key. If the user did not set the key, the error points to the enclosing object.</summary>
    public ConfigurationException Error(string key, string problem)
    {
        var origin = IsSet(key) ? Field(key).KeyOrigin : fallback;
        return origin.Error($"{GetPath(key)} {problem}");
    }

    public SettingsSection Section(string key)
    {
        var field = Field(key);
        return field.Value is HoconObject o
            ? new SettingsSection(GetPath(key), o, (HoconObject)reference.Fields[key].Value, fallback)
            : throw Error(key, $"must be an object, {GetPath(key)} {{ … }}, but is {field.Value.Describe()}.");
    }

    public string Text(string key) => OptionalText(key)
        ?? throw Error(key, IsSet(key) ? "must not be null: remove the key to use its default." : "is missing: it has no default.");

    public string? OptionalText(string key) => Field(key).Value switch
    {
        HoconScalar { Kind: ScalarKind.Null } => null,
        HoconScalar { Text.Length: > 0 } scalar => scalar.Text,
        var other => throw Error(key, $"must be a non-empty string, but is {other.Describe()}."),
    };

    /// <summary>Returns the path of a file or a directory, or null.</summary>
    public string? OptionalPath(string key) =>
        OptionalText(key) is { } text && PathCheck.FindProblem(text) is { } problem ? throw Error(key, problem) : OptionalText(key);

    /// <summary>
    /// Returns the strings of an array. An environment variable or a command-line flag supplies them as one comma-separated string.
    /// </summary>
    public IReadOnlyList<string> Texts(string key)
    {
        var value = Field(key).Value;
        HoconValue[] items = value switch
        {
            HoconArray array => [.. array.Items],

            // IConfiguration represents an array as an object with the keys 0, 1 and so on, and an empty array as an empty string.
            HoconObject entries
                when entries.Fields.Keys.All(index => int.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out _)) =>
                [.. entries.Fields.OrderBy(entry => int.Parse(entry.Key, CultureInfo.InvariantCulture)).Select(entry => entry.Value.Value)],
            HoconScalar { Kind: ScalarKind.Null } => [],
            HoconScalar { Kind: ScalarKind.String } list => [.. SplitList(list.Text).Select(item => list with { Text = item })],
            _ => [value],
        };
        if (items.Length == 0) return [];
        return Array.ConvertAll(items, item => item is HoconScalar { Kind: not ScalarKind.Null, Text.Length: > 0 } text
            ? text.Text
            : throw Error(key, $"must be an array of strings such as [\"a\", \"b\"], but contains {item.Describe()}."));
    }

    public TimeSpan Duration(string key, TimeSpan min, TimeSpan max)
    {
        var value = Field(key).Value;
        if (!Durations.TryParse(GetNumberText(value), out var duration))
            throw Error(key, $"must be a duration such as 50ms, 7s or 2m, but is {value.Describe()}.");
        return duration >= min && duration <= max
            ? duration
            : throw Error(key, $"must be from {FormatDuration(min)} to {FormatDuration(max)}, but is {value.Describe()}.");
    }

    public long Size(string key, long min, long max)
    {
        var value = Field(key).Value;
        if (!HoconUnits.TryParseSize(GetNumberText(value), out var sizeBytes))
            throw Error(key, $"must be a size such as 512KiB, 64MiB or 1GiB, but is {value.Describe()}.");
        return sizeBytes >= min && sizeBytes <= max
            ? sizeBytes
            : throw Error(key, $"must be from {FormatSize(min)} to {FormatSize(max)}, but is {value.Describe()}.");
    }

    public int Count(string key, int min, int max)
    {
        var value = Field(key).Value;
        if (!decimal.TryParse(GetNumberText(value), NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || number != decimal.Truncate(number))
        {
            throw Error(key, $"must be a whole number, but is {value.Describe()}.");
        }

        return number >= min && number <= max ? (int)number : throw Error(key, $"must be from {min} to {max}, but is {value.Describe()}.");
    }

    public T Choice<T>(string key, IReadOnlyDictionary<string, T> choices)
    {
        var text = Text(key);
        return choices.TryGetValue(text, out var choice)
            ? choice
            : throw Error(key, $"must be one of {string.Join(", ", choices.Keys)}, but is \"{text}\".");
    }

    /// <summary>Reads an enum value by its name in kebab case, for example <c>birth-time</c> for <c>BirthTime</c>.</summary>
    public T Choice<T>(string key) where T : struct, Enum => Choice(key, GetChoices<T>());

    public static Dictionary<string, T> GetChoices<T>() where T : struct, Enum => Enum.GetValues<T>()
        .ToDictionary(value => JsonNamingPolicy.KebabCaseLower.ConvertName(value.ToString()), StringComparer.OrdinalIgnoreCase);

    public bool Flag(string key) => Choice(key, Flags);

    /// <summary>
    /// Splits <c>a,b</c> or <c>[a,b]</c>. Brackets are kept if the text contains <c>::</c>, because they may belong to an IPv6 address.
    /// </summary>
    private static IEnumerable<string> SplitList(string text) =>
        (text is ['[', .., ']'] && !text.Contains("::", StringComparison.Ordinal) ? text[1..^1] : text)
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Select(item => item.Trim('"'));

    /// <summary>Returns the text of a number, or of a string that may contain one. Returns "" for other values.</summary>
    private static string GetNumberText(HoconValue value) =>
        value is HoconScalar { Kind: ScalarKind.Number or ScalarKind.String } scalar ? scalar.Text : "";

    private static string FormatDuration(TimeSpan duration) => duration switch
    {
        { TotalMinutes: >= 1 } => $"{duration.TotalMinutes}m",
        { TotalSeconds: >= 1 } => $"{duration.TotalSeconds}s",
        _ => $"{duration.TotalMilliseconds}ms",
    };

    private static string FormatSize(long sizeBytes)
    {
        string[] units = ["B", "KiB", "MiB", "GiB", "TiB"];
        var unit = 0;
        for (; sizeBytes >= 1024 && sizeBytes % 1024 == 0 && unit < units.Length - 1; unit++) sizeBytes /= 1024;
        return $"{sizeBytes}{units[unit]}";
    }
}
