using System.Text;

namespace ActorQuorum.Configuration.Hocon;

// The part of the HOCON resolver that evaluates substitutions (${path}, with a fallback to environment variables) and concatenations.
internal sealed partial class HoconResolver
{
    private Outline? Substitute(SubstitutionNode substitution)
    {
        _chain.Add(substitution);
        var isCycle = false;
        Outline? found = null;
        foreach (var path in substitution.Paths)
        {
            found = LookUp(path, ref isCycle);
            if (found is not null) break;
        }

        found ??= FromEnvironment(substitution);
        if (found is null && !substitution.IsOptional) throw isCycle ? Cycle() : Undefined(substitution);
        _chain.RemoveAt(_chain.Count - 1);
        return found;
    }

    private Outline? LookUp(HoconPath path, ref bool isCycle)
    {
        Outline? current = _root;
        foreach (var element in path.Elements)
        {
            if (current is not ObjectNode o || !o.Fields.TryGetValue(element, out var assignments)) return null;

            // For a self-reference such as a = ${a}, use only the assignments before the one that is being resolved.
            var count = IndexOfFirstResolving(assignments, assignments.Count);
            isCycle |= count < assignments.Count;
            current = MergeAssignments(assignments, count).Outline;
        }

        return current;
    }

    private LiteralNode? FromEnvironment(SubstitutionNode substitution)
    {
        var value = environment(string.Join('.', substitution.SourcePath.Elements));
        return value is null ? null : new LiteralNode(new HoconScalar(substitution.Origin, ScalarKind.String, value));
    }

    private static ConfigurationException Undefined(SubstitutionNode substitution) => substitution.Origin.Error(
        $"{substitution} is not defined in the configuration or the environment: define it, or write "
        + $"${{?{substitution.SourcePath}}} if it is optional.");

    private ConfigurationException Cycle() => _chain[^1].Origin.Error(
        $"substitution cycle: {string.Join(" → ", _chain.Select(s => $"{s} ({s.Origin})"))}; give one of them a value of its own.");

    /// <summary>Combines adjacent values. Returns null if all of them are undefined.</summary>
    private Outline? Concatenate(ConcatenationNode node, List<Assignment> assignments, int index)
    {
        List<HoconNode> parts = [];
        foreach (var part in node.Parts)
        {
            if (part is WhitespaceNode) parts.Add(part);
            else if (Evaluate(part, assignments, index) is { } outline) parts.Add(outline);
        }

        var values = parts.OfType<Outline>().ToList();
        if (values.Count == 0) return null;
        if (values.TrueForAll(v => v is ObjectNode)) return ObjectNode.Merge([.. values.Cast<ObjectNode>()]);
        if (values.TrueForAll(v => v is ArrayNode))
            return new ArrayNode(node.Origin, [.. values.Cast<ArrayNode>().SelectMany(a => a.Items)]);
        if (!values.TrueForAll(v => v is LiteralNode))
            throw node.Origin.Error(
                "strings, arrays and objects cannot be combined: put ',' or a new line between them, or quotes around the text.");
        return parts.Count == 1 ? values[0] : Join(node, parts);
    }

    private LiteralNode Join(ConcatenationNode node, List<HoconNode> parts)
    {
        var text = new StringBuilder();
        foreach (var part in parts)
        {
            text.Append(part is LiteralNode scalar ? scalar.Value.Text : ((WhitespaceNode)part).Text);
            if (_concatenatedChars + text.Length > HoconLimits.ConcatenatedChars)
            {
                throw node.Origin.Error(
                    $"concatenated strings exceed {HoconLimits.ConcatenatedChars} characters, "
                    + "because substitutions multiply each other; use fewer.");
            }
        }

        _concatenatedChars += text.Length;
        return new LiteralNode(new HoconScalar(node.Origin, ScalarKind.String, text.ToString()));
    }
}
