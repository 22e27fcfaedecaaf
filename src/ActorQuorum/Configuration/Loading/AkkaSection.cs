using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;
using Akka.Configuration;
using Akka.Remote;
using AkkaObject = Akka.Configuration.Hocon.HoconObject;

namespace ActorQuorum.Configuration.Loading;

/// <summary>
/// The <c>akka { }</c> section of a node's configuration file. Includes and substitutions are resolved first, and the result is passed
/// to Akka's parser as text. Akka ignores unknown keys, so this class rejects keys that look like typos.
/// </summary>
internal static class AkkaSection
{
    private const string Key = "akka";

    private static readonly Config Reference = AkkaDefaults.Settings
        .WithFallback(ConfigurationFactory.FromResource<RemoteActorRefProvider>("Akka.Remote.Configuration.Remote.conf"))
        .WithFallback(ConfigurationFactory.Default());

    /// <summary>Returns the Akka settings in a file, or an empty configuration if the section is missing.</summary>
    /// <exception cref="ConfigurationException">The file is malformed, or the section has an invalid key or value.</exception>
    public static Config Read(string path, string? nodeName)
    {
        if (NodeOptionsReader.ReadTopLevelSection(path, Key, nodeName) is not { } field) return Config.Empty;
        if (field.Value is not HoconObject section)
            throw field.KeyOrigin.Error($"{Key} must be an object, {Key} {{ … }}, but is {field.Value.Describe()}.");
        Check(Key, section);
        return OldMutualTls.Translate(ConfigurationFactory.ParseString($"{Key} {HoconText.Render(section)}"), section);
    }

    /// <summary>
    /// Checks for misspelled keys. An unknown key may belong to another library, so it is only rejected if it resembles a known key.
    /// </summary>
    private static void Check(string path, HoconObject section)
    {
        // Skip sections that Akka does not define. Their keys are chosen by the user, for example actor paths and type names.
        if (!Reference.HasPath(path) || !Reference.GetValue(path).IsObject()) return;
        var known = GetKnownKeys(path);
        foreach (var (key, field) in section.Fields)
        {
            var fullPath = $"{path}.{key}";
            if (key.Contains('.', StringComparison.Ordinal) || key.Contains(',', StringComparison.Ordinal)) continue;
            if (!known.Contains(key))
            {
                // Typos rarely change the first letter. Without this rule, other libraries' short keys would be reported as typos.
                var candidates = known.Where(k => char.ToLowerInvariant(k[0]) == char.ToLowerInvariant(key.FirstOrDefault()));
                if (Spelling.Nearest(fullPath, candidates.Select(k => $"{path}.{k}")) is { } nearest)
                    throw field.KeyOrigin.Error($"unknown key '{fullPath}'; did you mean '{nearest}'?");
                continue;
            }

            var isObject = Reference.GetValue(fullPath).IsObject();
            if (field.Value is HoconObject inner) CheckObject(fullPath, field, inner, isObject);
            else if (isObject)
                throw field.KeyOrigin.Error($"{fullPath} must be an object, {key} {{ … }}, but is {field.Value.Describe()}.");
        }
    }

    private static void CheckObject(string path, HoconField field, HoconObject inner, bool isObject)
    {
        if (!isObject) throw field.KeyOrigin.Error($"{path} must be a value, but is an object.");
        Check(path, inner);
    }

    private static HashSet<string> GetKnownKeys(string path)
    {
        var keys = new HashSet<string>(StringComparer.Ordinal);
        for (var config = Reference; config is not null; config = config.Fallback)
        {
            if (config.Root.GetObject() is not { } root) continue;
            AkkaObject? found = root;
            foreach (var step in path.Split('.'))
                found = found is not null && found.Items.TryGetValue(step, out var value) && value.IsObject() ? value.GetObject() : null;
            if (found is not null) keys.UnionWith(found.Items.Keys);
        }

        return keys;
    }
}
