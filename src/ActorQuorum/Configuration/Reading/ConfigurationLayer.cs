using ActorQuorum.Configuration.Hocon;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Converts the <c>actorquorum</c> section of an IConfiguration, so that it can be merged with reference.conf and validated like a file.
/// </summary>
internal static class ConfigurationLayer
{
    /// <exception cref="ConfigurationException">The section does not exist.</exception>
    public static ObjectNode Create(IConfiguration configuration)
    {
        var section = GetRootSection(configuration);
        var origin = new Origin($"configuration {section.Path}", 0);
        if (!section.Exists())
        {
            throw new Origin("configuration", 0).Error(
                $"the section '{ReferenceConfiguration.RootKey}' is missing: write the node's settings there, as in a configuration file. "
                + "For development, call AddActorQuorum(NodeOptions.Local()), which needs no configuration.");
        }

        var root = new ObjectNode(origin);
        root.Assign([ReferenceConfiguration.RootKey], origin, ToNode(section, ReferenceConfiguration.Values));
        return root;
    }

    private static IConfigurationSection GetRootSection(IConfiguration configuration) =>
        configuration is IConfigurationSection section
        && section.Key.Equals(ReferenceConfiguration.RootKey, StringComparison.OrdinalIgnoreCase)
            ? section
            : configuration.GetSection(ReferenceConfiguration.RootKey);

    private static HoconNode ToNode(IConfigurationSection section, HoconObject? reference)
    {
        var origin = new Origin($"configuration {section.Path}", 0);
        var children = section.GetChildren().ToArray();
        if (children.Length == 0)
        {
            return new LiteralNode(section.Value is { } value
                ? new HoconScalar(origin, ScalarKind.String, value)
                : new HoconScalar(origin, ScalarKind.Null, "null"));
        }

        var node = new ObjectNode(origin);
        foreach (var child in children)
        {
            var key = NormalizeKey(child.Key, reference);
            var inner = reference?.Fields.GetValueOrDefault(key)?.Value as HoconObject;

            // An empty object appears as a key without a value. Skip it, so that it does not replace the defaults.
            if (inner is not null && string.IsNullOrEmpty(child.Value) && !child.GetChildren().Any()) continue;
            node.Assign([key], new Origin($"configuration {child.Path}", 0), ToNode(child, inner));
        }

        return node;
    }

    /// <summary>
    /// Returns the key with the casing used in reference.conf. HOCON keys are case-sensitive, but IConfiguration keys are not, and
    /// environment variables are often uppercase.
    /// </summary>
    private static string NormalizeKey(string key, HoconObject? reference) =>
        reference?.Fields.Keys.FirstOrDefault(known => known.Equals(key, StringComparison.OrdinalIgnoreCase)) ?? key;
}
