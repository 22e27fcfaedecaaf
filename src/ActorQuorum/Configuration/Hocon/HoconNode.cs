namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// A node of the syntax tree that <see cref="HoconParser"/> produces: a value as written in the file, before <see cref="HoconResolver"/>
/// resolves its substitutions. Nodes are compared by reference.
/// </summary>
internal abstract class HoconNode(Origin origin)
{
    public Origin Origin { get; } = origin;
}

/// <summary>
/// A node whose type and keys are known, although its children may still be unresolved. <see cref="HoconResolver"/> reduces every other
/// node to an outline first, which allows an object to refer to paths within itself.
/// </summary>
internal abstract class Outline(Origin origin) : HoconNode(origin);

internal sealed class LiteralNode(HoconScalar value) : Outline(value.Origin)
{
    public HoconScalar Value { get; } = value;
}

/// <summary>Whitespace between two values on a line. It is preserved between strings and ignored between arrays or objects.</summary>
internal sealed class WhitespaceNode(Origin origin, string text) : HoconNode(origin)
{
    public string Text { get; } = text;
}

internal sealed class ArrayNode(Origin origin, IReadOnlyList<HoconNode> items) : Outline(origin)
{
    public IReadOnlyList<HoconNode> Items { get; } = items;
}

/// <summary>Adjacent values that form one string, array or object.</summary>
internal sealed class ConcatenationNode(Origin origin, IReadOnlyList<HoconNode> parts) : HoconNode(origin)
{
    public IReadOnlyList<HoconNode> Parts { get; } = parts;
}

/// <summary>A substitution. In an included file, its path is first resolved relative to the include, then from the root.</summary>
internal sealed class SubstitutionNode(Origin origin, IReadOnlyList<HoconPath> paths, bool isOptional) : HoconNode(origin)
{
    public IReadOnlyList<HoconPath> Paths { get; } = paths;

    public bool IsOptional { get; } = isOptional;

    public HoconPath SourcePath => Paths[^1];

    public override string ToString() => $"${{{(IsOptional ? "?" : "")}{SourcePath}}}";
}

/// <summary>
/// The previous value of the key being assigned: <c>a += x</c> means <c>a = (previous) [x]</c>. Unlike a substitution, this node needs no
/// path, so <c>+=</c> also works inside array elements.
/// </summary>
internal sealed class PreviousNode(Origin origin) : HoconNode(origin);

internal sealed record Assignment(Origin KeyOrigin, HoconNode Value);

/// <summary>An object that keeps every assignment to each key, in source order. The resolver merges them.</summary>
internal sealed class ObjectNode(Origin origin) : Outline(origin)
{
    public OrderedDictionary<string, List<Assignment>> Fields { get; } = new(StringComparer.Ordinal);

    /// <summary>Merges objects that are listed in source order, so the last object takes precedence.</summary>
    public static ObjectNode Merge(IReadOnlyList<ObjectNode> objects)
    {
        if (objects is [var only]) return only;
        var merged = new ObjectNode(objects[^1].Origin);
        foreach (var each in objects) merged.Include(each);
        return merged;
    }

    public void Assign(ReadOnlySpan<string> path, Origin keyOrigin, HoconNode value)
    {
        if (path.Length > 1)
        {
            var inner = new ObjectNode(keyOrigin);
            inner.Assign(path[1..], keyOrigin, value);
            value = inner;
        }

        GetOrAddAssignments(path[0]).Add(new Assignment(keyOrigin, value));
    }

    public void Include(ObjectNode included)
    {
        foreach (var (key, assignments) in included.Fields) GetOrAddAssignments(key).AddRange(assignments);
    }

    private List<Assignment> GetOrAddAssignments(string key)
    {
        if (!Fields.TryGetValue(key, out var assignments)) Fields.Add(key, assignments = []);
        return assignments;
    }
}
