using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Configuration.Sources;

namespace ActorQuorum.Configuration.Loading;

/// <summary>
/// The final value of one key after all sources are merged. <paramref name="Value"/> is valid as both HOCON and JSON, and has secrets
/// masked.
/// </summary>
internal sealed record EffectiveSetting(string Key, string Value, string Source);

/// <summary>
/// Lists the final value of each of a node's settings, and the source that set it, so that an operator can see which configuration is in
/// effect.
/// </summary>
internal static class EffectiveSettings
{
    public const string Default = "default";

    private const string Hidden = "(hidden)";
    private const string NameKey = ReferenceConfiguration.RootKey + ".node.name";

    /// <summary>Returns every key of <c>actorquorum</c>, and the keys of <c>akka</c> that a source sets.</summary>
    /// <param name="sources">The sources.</param>
    /// <param name="options">The settings that were read from them.</param>
    public static IEnumerable<EffectiveSetting> List(SettingSources sources, NodeOptions options)
    {
        var (node, akka) = new MergedSettings(sources).Resolve(sources.NodeName);
        var settings = List([ReferenceConfiguration.RootKey], new(node.Origin, node), options);
        if (sources.NodeName is not null)
            settings = settings.Select(setting => setting.Key == NameKey ? setting with { Source = "--name" } : setting);
        return akka is null ? settings : settings.Concat(List([AkkaKeys.Root], akka, options));
    }

    private static IEnumerable<EffectiveSetting> List(string[] path, HoconField field, NodeOptions options)
    {
        if (field.Value is HoconObject section)
            return section.Fields.SelectMany(inner => List([.. path, inner.Key], inner.Value, options));
        var value = (path, field.Value) switch
        {
            ([_, "node", "data-dir"], HoconScalar directory) => directory with { Text = options.DataDirectory },
            (_, HoconScalar { Kind: ScalarKind.Null } or HoconScalar { Text: "" }) => field.Value,
            _ when path.Any(Secrets.IsSecret) && path is not [_, "cluster", "members", ..] => Text(Hidden),
            // A URL can carry credentials in its user info and its query.
            (_, HoconScalar url) when Uri.TryCreate(url.Text, UriKind.Absolute, out var uri) && uri.UserInfo + uri.Query != "" =>
                Text($"{uri.Scheme}://{(uri.UserInfo == "" ? "" : Hidden + "@")}{uri.Authority}{uri.AbsolutePath}"
                    + (uri.Query == "" ? "" : "?" + Hidden)),
            _ => field.Value,
        };
        var source = field.KeyOrigin.File == ReferenceConfiguration.Name ? Default : field.KeyOrigin.ToString();
        return [new(new HoconPath(path).ToString(), HoconText.Render(value).Replace('\n', ' '), source)];

        HoconScalar Text(string text) => new(field.KeyOrigin, ScalarKind.String, text);
    }
}
