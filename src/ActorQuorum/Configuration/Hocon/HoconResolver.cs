using System.Runtime.CompilerServices;

namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// Turns HOCON syntax trees into final values, by merging the assignments to each key and resolving substitutions such as <c>${a.b}</c>.
/// <see cref="HoconReader"/> uses it.
/// </summary>
/// <remarks>
/// Resolution is lazy, so that an object can refer to its own fields:
/// <list type="number">
/// <item><see cref="MergeAssignments"/> evaluates a key only to an <see cref="Outline"/>, whose children are still unresolved. That is
/// enough to look up a path.</item>
/// <item><c>Complete</c> then resolves the children recursively.</item>
/// </list>
/// A self-referential substitution resolves to the key's previous value, and is reported as a cycle if there is none.
/// </remarks>
internal sealed partial class HoconResolver(IReadOnlyList<ObjectNode> layers, Func<string, string?> environment)
{
    private readonly ObjectNode _root = ObjectNode.Merge(layers);

    /// <summary>The substitutions and concatenations that are being resolved.</summary>
    private readonly HashSet<HoconNode> _resolving = [];

    /// <summary>The substitutions that are being resolved, outermost first. Used to report a cycle.</summary>
    private readonly List<SubstitutionNode> _chain = [];

    /// <summary>The substitutions and concatenations that produced the enclosing objects and arrays. Used to detect cycles.</summary>
    private readonly HashSet<HoconNode> _enclosing = [];

    private int _visitedValues;
    private long _concatenatedChars;

    public HoconObject Resolve() => Complete(_root);

    private HoconObject Complete(ObjectNode outline)
    {
        var fields = new OrderedDictionary<string, HoconField>(StringComparer.Ordinal);
        foreach (var (key, assignments) in outline.Fields)
        {
            if (Complete(assignments) is { } value) fields.Add(key, new HoconField(assignments[^1].KeyOrigin, value));
        }

        return new HoconObject(outline.Origin, fields);
    }

    /// <summary>Resolves the complete value of a key. Returns null if all its assignments are undefined.</summary>
    private HoconValue? Complete(List<Assignment> assignments)
    {
        CheckDepth(_enclosing.Count, assignments[^1].Value);
        var (outline, from) = MergeAssignments(assignments, assignments.Count);
        if (outline is null) return null;
        if (outline is LiteralNode scalar) return scalar.Value;

        // Detect a value that contains itself, as in a = { b = ${a} }: the same substitution is then met again while its result is
        // completed.
        var computedValues = assignments.Skip(from).Select(a => a.Value).Where(IsComputed).ToList();
        foreach (var computed in computedValues)
        {
            if (!_enclosing.Add(computed))
            {
                throw computed.Origin.Error(
                    $"substitution cycle: {Describe(computed)} refers to a value that contains it; refer to a part of that value.");
            }
        }

        HoconValue value = outline is ArrayNode array ? Complete(array) : Complete((ObjectNode)outline);
        _enclosing.ExceptWith(computedValues);
        return value;
    }

    private HoconArray Complete(ArrayNode outline)
    {
        List<HoconValue> items = [];
        foreach (var item in outline.Items)
        {
            if (Complete([new Assignment(item.Origin, item)]) is { } value) items.Add(value);
        }

        return new HoconArray(outline.Origin, items);
    }

    /// <summary>
    /// Merges the first <paramref name="count"/> assignments to a key. A later assignment overrides an earlier one, except that
    /// consecutive objects are merged and undefined values are skipped. Also returns the index of the earliest assignment that
    /// contributes to the result.
    /// </summary>
    private (Outline? Outline, int From) MergeAssignments(List<Assignment> assignments, int count)
    {
        Stack<ObjectNode>? objects = null;
        var from = count;
        while (--from >= 0)
        {
            var outline = Evaluate(assignments[from].Value, assignments, from);
            if (outline is null) continue;
            if (outline is ObjectNode o) (objects ??= new()).Push(o);
            else if (objects is null) return (outline, from);
            else break;
        }

        return (objects is null ? null : ObjectNode.Merge([.. objects]), from + 1);
    }

    /// <summary>
    /// Evaluates the value of the assignment at <paramref name="index"/>. The earlier <paramref name="assignments"/> supply the previous
    /// value for <c>+=</c>. Returns null if the value is undefined.
    /// </summary>
    private Outline? Evaluate(HoconNode node, List<Assignment> assignments, int index)
    {
        if (++_visitedValues > HoconLimits.ResolvedValues)
        {
            throw node.Origin.Error(
                $"resolving the substitutions takes more than {HoconLimits.ResolvedValues} steps, "
                + "because they multiply each other; use fewer.");
        }

        if (node is Outline known) return known;
        if (node is PreviousNode) return MergeAssignments(assignments, IndexOfFirstResolving(assignments, index)).Outline;

        CheckDepth(_resolving.Count, node);
        _resolving.Add(node);
        var outline = node is SubstitutionNode substitution
            ? Substitute(substitution)
            : Concatenate((ConcatenationNode)node, assignments, index);
        _resolving.Remove(node);
        return outline;
    }

    /// <summary>Returns the index of the first assignment that is being resolved, or <paramref name="count"/> if there is none.</summary>
    private int IndexOfFirstResolving(List<Assignment> assignments, int count)
    {
        for (var i = 0; i < count; i++)
        {
            if (_resolving.Contains(assignments[i].Value)) return i;
        }

        return count;
    }

    private static void CheckDepth(int depth, HoconNode node)
    {
        if (depth >= HoconLimits.SubstitutionDepth || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw node.Origin.Error($"a chain of substitutions has more than {HoconLimits.SubstitutionDepth} steps; make it shorter.");
    }

    private static bool IsComputed(HoconNode node) => node is SubstitutionNode or ConcatenationNode;

    private static string Describe(HoconNode node) => node switch
    {
        SubstitutionNode => node.ToString()!,
        ConcatenationNode c => c.Parts.OfType<SubstitutionNode>().FirstOrDefault()?.ToString() ?? "the value",
        _ => "the value",
    };
}
