using System.Globalization;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Configuration.Sources;

/// <summary>
/// Normalizes the keys of each configuration source to their spelling in <c>reference.conf</c>, so that <see cref="MergedSettings"/> can
/// merge HOCON files, JSON files and environment variables. For example, <c>Node:DataDir</c> and <c>NODE__DATA_DIR</c> both become
/// <c>node.data-dir</c>.
/// </summary>
/// <remarks>
/// It also expands shorthands such as <c>storage = memory</c>, moves <c>actorquorum.akka</c> to the root, and matches member names to those
/// of earlier sources. Unknown keys are left unchanged, so that the error can quote them.
/// </remarks>
/// <param name="keepsUpperCase">Whether the environment variable <c>…__MEMBERS__N1__PEER</c> names the member N1 rather than n1.</param>
internal sealed class KeyNormalizer(bool keepsUpperCase)
{
    private const string Root = ReferenceConfiguration.RootKey;

    // The cluster members seen so far, so that a later source can refer to one with a different spelling. A file's members are collected
    // separately, and become "earlier" only when the file ends, so that n1 and N1 in one file stay distinct. Key and Name differ if the
    // member has a "name" field.
    private readonly List<(string Key, string Name)> _earlierMembers = [];
    private readonly List<(string Key, string Name)> _fileMembers = [];

    /// <summary>Collects the Akka settings of the source that is being rewritten.</summary>
    private ObjectNode _akka = null!;
    private bool _isFile;

    /// <summary>Normalizes one source. Call this method for the sources in order, from lowest to highest precedence.</summary>
    public ObjectNode Rewrite(ObjectNode layer, bool isFile)
    {
        var result = new ObjectNode(layer.Origin);
        var hasRoot = layer.Fields.ContainsKey(Root);
        (_isFile, _akka) = (isFile, new ObjectNode(layer.Origin));
        foreach (var (key, assignments) in layer.Fields)
        {
            foreach (var assignment in assignments)
            {
                var (name, value) = NormalizeKey([], key, assignment);

                // A file may spell a root key differently, as in ActorQuorum. Keep that spelling too, because substitutions may refer to
                // it. If the file also has the exact root key, and the similar section contains no known settings, that section is the
                // user's own and is not merged.
                var isNodeSetting = name == key || (value is ObjectNode section && (!isFile || !hasRoot || HasSettings(section)));
                if (isFile && name != key) result.Assign([key], assignment.KeyOrigin, assignment.Value);
                if (name == AkkaKeys.Root && !(isFile && key == name)) AddSocketSettings(assignment.KeyOrigin, value);
                else if (isNodeSetting) result.Assign([name], assignment.KeyOrigin, Rewrite([name], value));
            }
        }

        result.Include(_akka);
        _earlierMembers.AddRange(_fileMembers);
        return result;
    }

    private static bool HasSettings(ObjectNode section) =>
        section.Fields.Keys.Any(key => KeyNames.GetKnown([Root]).Any(known => KeyNames.AreSame(known, key.Split(':', '.')[0])));

    /// <summary>
    /// Copies only <c>akka.remote.socket</c>. The rest of an application's <c>akka</c> section is for its own actor system, which has no
    /// socket transport.
    /// </summary>
    private void AddSocketSettings(Origin origin, HoconNode akka)
    {
        foreach (var socket in Children(Rewrite([AkkaKeys.Root], akka), "remote").SelectMany(remote => Children(remote, "socket")))
            _akka.Assign([AkkaKeys.Root, "remote", "socket"], origin, socket);

        static IEnumerable<HoconNode> Children(HoconNode node, string key) =>
            (node as ObjectNode)?.Fields.GetValueOrDefault(key)?.Select(assignment => assignment.Value) ?? [];
    }

    private HoconNode Rewrite(string[] path, HoconNode node) => (path, node) switch
    {
        ([not (Root or AkkaKeys.Root), ..], _) => node,
        ([Root, "storage"], LiteralNode { Value.Kind: ScalarKind.String }) => Nest("kind", node.Origin, node),
        ([Root, "logging", "file"], LiteralNode { Value.Kind: ScalarKind.String }) => Nest("path", node.Origin, node),
        ([Root, "cluster", "members"], ArrayNode array) => Rewrite(path, ToIndexedObject(array)),
        (_, ConcatenationNode joined) when joined.Parts.Any(part => part is ObjectNode) =>
            new ConcatenationNode(joined.Origin, [.. joined.Parts.Select(part => part is ObjectNode ? Rewrite(path, part) : part)]),
        (_, ObjectNode section) => Rewrite(path, section),
        _ => node,
    };

    private ObjectNode Rewrite(string[] path, ObjectNode section)
    {
        var result = new ObjectNode(section.Origin);
        foreach (var (key, assignments) in section.Fields)
        {
            foreach (var assignment in assignments)
            {
                var (name, value) = path is [Root, "cluster", "members"]
                    ? NormalizeMemberKey(key, assignment)
                    : NormalizeKey(path, key, assignment);
                string[] inner = path is [Root] && name == AkkaKeys.Root ? [name] : [.. path, name];

                // An IConfiguration holds an empty section as a key without a value, which must not replace the defaults.
                if (!_isFile && value is LiteralNode { Value: { Kind: ScalarKind.Null } or { Text: "" } }
                    && (inner is [Root, "cluster", "members"] || KeyNames.GetKnown(inner).Count > 0)) continue;

                // The path has one element only for actorquorum.akka, which moves to the root.
                (inner.Length == 1 ? _akka : result).Assign([name], assignment.KeyOrigin, Rewrite(inner, value));
            }
        }

        return result;
    }

    /// <summary>Returns the known spelling of a key. A key that is a whole path, as in <c>"Node:Name"</c>, is split.</summary>
    private static (string Name, HoconNode Value) NormalizeKey(string[] path, string key, Assignment assignment)
    {
        var known = KeyNames.GetKnown(path);
        if (known.Contains(key)) return (key, assignment.Value);
        var parts = key.Split([':', '.'], 2);
        if (known.FirstOrDefault(name => KeyNames.AreSame(name, parts[0])) is { } found)
            return (found, parts is [_, var rest] ? Nest(rest, assignment.KeyOrigin, assignment.Value) : assignment.Value);

        // Convert an unknown Akka key from an environment variable (which has line 0) to Akka's style, such as MY_KEY to my-key.
        var isAkkaVariable = path is [AkkaKeys.Root, ..] && assignment.KeyOrigin.Line == 0 && KeyNames.IsUpperCase(key);
        return (isAkkaVariable ? key.ToLowerInvariant().Replace('_', '-') : key, assignment.Value);
    }

    /// <summary>
    /// Returns the normalized key of a member. All nodes must arrive at the same spelling, because the cluster ID is a hash of the names.
    /// </summary>
    private (string Name, HoconNode Value) NormalizeMemberKey(string key, Assignment assignment)
    {
        var separator = key.LastIndexOfAny([':', '.']);
        var value = assignment.Value;
        if (separator > 0 && value is LiteralNode) (key, value) = (key[..separator], Nest(key[(separator + 1)..], value.Origin, value));
        var isEnvironmentVariable = !_isFile && KeyNames.IsUpperCase(key) && value is ObjectNode fields
            && fields.Fields.Keys.All(KeyNames.IsUpperCase);

        // Prefer an earlier member: by exact name, then ignoring case, then as an environment variable would spell it (NODE_1 for node-1).
        var found = FindEarlier(name => name == key)
            ?? FindEarlier(name => key.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? FindEarlier(name => isEnvironmentVariable && key == name.ToUpperInvariant().Replace('-', '_').Replace('.', '_'))
            ?? (isEnvironmentVariable && !keepsUpperCase ? key.ToLowerInvariant() : key);
        var members = _isFile ? _fileMembers : _earlierMembers;
        members.Add((found, found));
        var names = (value as ObjectNode)?.Fields.Where(pair => KeyNames.AreSame(pair.Key, "name")).Select(pair => pair.Value[^1].Value);
        foreach (var name in names?.OfType<LiteralNode>() ?? []) members.Add((found, name.Value.Text));
        return (found, value);

        string? FindEarlier(Func<string, bool> isName) => _earlierMembers.Find(member => isName(member.Name)).Key;
    }

    /// <summary>Turns a list of members into an object with the keys 0, 1 and so on, as an IConfiguration does.</summary>
    private static ObjectNode ToIndexedObject(ArrayNode members)
    {
        var result = new ObjectNode(members.Origin);
        foreach (var (index, member) in members.Items.Index())
        {
            if (member is not ObjectNode fields || !fields.Fields.Keys.Any(key => KeyNames.AreSame(key, "name")))
                throw member.Origin.Error($"each element of {UnknownKeyCheck.Members} must be an object with name, peer and client.");
            result.Assign([index.ToString(CultureInfo.InvariantCulture)], member.Origin, member);
        }

        return result;
    }

    private static ObjectNode Nest(string key, Origin origin, HoconNode value)
    {
        var section = new ObjectNode(origin);
        section.Assign([key], origin, value);
        return section;
    }
}
