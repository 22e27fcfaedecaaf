using System.Globalization;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Configuration.Sources;
using Akka.Configuration;

namespace ActorQuorum.Configuration.Loading;

/// <summary>
/// Converts the <c>akka { }</c> section of a node's configuration to an Akka <see cref="Config"/>, for <see cref="NodeOptionsReader"/>.
/// Includes and substitutions are resolved first, and the result is passed to Akka's parser as text. Akka ignores unknown keys, so this
/// class rejects keys that look like typos.
/// </summary>
internal static class AkkaSection
{
    public const string TlsKey = "akka.remote.socket.tls.enabled";

    private const string Key = AkkaKeys.Root;

    /// <summary>Returns the Akka settings, or an empty configuration if the section is missing.</summary>
    /// <param name="field">The section.</param>
    /// <param name="warnings">Receives a message for each key of a transport that has no effect.</param>
    /// <exception cref="ConfigurationException">The section has an invalid key or value.</exception>
    public static Config Read(HoconField? field, List<string> warnings)
    {
        if (field is null) return Config.Empty;
        if (field.Value is not HoconObject written)
            throw field.KeyOrigin.Error($"{Key} must be an object, {Key} {{ … }}, but is {field.Value.Describe()}.");
        var section = Check([Key], written, warnings);
        return ConfigurationFactory.ParseString($"{Key} {HoconText.Render(section)}");
    }

    public static bool HasTls(Config akka) => akka.GetString(TlsKey, null) is "on" or "true" or "yes";

    /// <summary>
    /// Checks for misspelled keys. An unknown key may belong to another library, so it is only rejected if it resembles a known key.
    /// </summary>
    /// <returns>The section with its values in the forms that Akka reads.</returns>
    private static HoconObject Check(string[] path, HoconObject section, List<string> warnings)
    {
        var known = AkkaKeys.GetKnown(path);
        var result = new HoconObject(section.Origin, new(section.Fields));
        foreach (var (key, field) in section.Fields)
        {
            var fullPath = string.Join('.', [.. path, key]);
            if (key.Contains('.', StringComparison.Ordinal) || key.Contains(',', StringComparison.Ordinal)) continue;
            if (fullPath == "akka.remote.dot-netty" || (path is [_, "remote", "socket", ..] && !known.Contains(key)))
                warnings.Add($"{field.KeyOrigin}: {fullPath} has no effect. NodeSystem.conf lists the keys of akka.remote.socket.");

            // Descend only into keys that Akka defines. Below an unknown key, the names are the user's own, for example actor paths and
            // type names.
            if (known.Contains(key)) result.Fields[key] = field with { Value = CheckValue([.. path, key], field, warnings) };
            else ThrowIfMisspelled(path, key, field, known);
        }

        return result;
    }

    private static void ThrowIfMisspelled(string[] path, string key, HoconField field, HashSet<string> known)
    {
        // Typos rarely change the first letter. Without this rule, other libraries' short keys would be reported as typos.
        var candidates = known.Where(k => char.ToLowerInvariant(k[0]) == char.ToLowerInvariant(key.FirstOrDefault()));
        var section = string.Join('.', path);
        if (Spelling.Nearest($"{section}.{key}", candidates.Select(k => $"{section}.{k}")) is { } nearest)
            throw field.KeyOrigin.Error($"unknown key '{section}.{key}'; did you mean '{nearest}'?");
    }

    private static HoconValue CheckValue(string[] path, HoconField field, List<string> warnings)
    {
        var fullPath = string.Join('.', path);
        var reference = AkkaKeys.Reference.GetValue(fullPath);
        return field.Value switch
        {
            HoconObject inner when reference.IsObject() => Check(path, inner, warnings),
            _ when reference.IsObject() =>
                throw field.KeyOrigin.Error($"{fullPath} must be an object, {path[^1]} {{ … }}, but is {field.Value.Describe()}."),
            // An IConfiguration represents an array as an object with the keys 0, 1 and so on.
            HoconObject { Fields.Count: > 0 } list when list.Fields.Keys.All(index => index.All(char.IsAsciiDigit)) =>
                new HoconArray(list.Origin, [.. list.Fields.Values.Select(item => item.Value)]),
            HoconObject => throw field.KeyOrigin.Error($"{fullPath} must be a value, but is an object."),
            HoconScalar file when path is [.., "tls", _, "path" or "key"] && PathCheck.FindProblem(file.Text) is { } problem =>
                throw field.KeyOrigin.Error($"{fullPath} {problem}"),
            HoconScalar { Kind: not ScalarKind.Null } scalar when reference.IsString() => Convert(scalar, reference.GetString() ?? ""),
            var other => other,
        };
    }

    /// <summary>
    /// Converts spellings that Akka cannot parse, such as <c>True</c> and <c>00:00:02</c>. The setting's type is inferred from its default
    /// value.
    /// </summary>
    private static HoconScalar Convert(HoconScalar value, string defaultText) => value with
    {
        Text = defaultText switch
        {
            "on" or "off" or "true" or "false" => value.Text.ToLowerInvariant() switch
            {
                "1" => "on",
                "0" => "off",
                ("on" or "off" or "true" or "false" or "yes" or "no") and var flag => flag,
                _ => value.Text,
            },
            _ when HoconUnits.TryParseDuration(defaultText, out _) && !HoconUnits.TryParseDuration(value.Text, out _)
                && Durations.TryParse(value.Text, out var duration) =>
                string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMilliseconds}ms"),
            _ => value.Text,
        },
    };
}
