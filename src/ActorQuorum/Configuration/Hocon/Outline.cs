namespace ActorQuorum.Configuration.Hocon;

/// <summary>
/// An intermediate result of <see cref="HoconResolver"/>: a value whose type and keys are known, but whose children are still unresolved.
/// This allows an object to refer to paths within itself.
/// </summary>
internal abstract record Outline;

/// <summary>A simple value, which is fully resolved.</summary>
internal sealed record ScalarOutline(HoconScalar Value) : Outline;

internal sealed record ArrayOutline(Origin Origin, IReadOnlyList<HoconNode> Items) : Outline;

internal sealed record ObjectOutline(Origin Origin, OrderedDictionary<string, List<Assignment>> Fields) : Outline
{
    /// <summary>Merges objects that are listed in reverse source order, so the first object takes precedence.</summary>
    public static ObjectOutline Merge(IReadOnlyList<ObjectOutline> latestFirst)
    {
        if (latestFirst.Count == 1) return latestFirst[0];
        var fields = new OrderedDictionary<string, List<Assignment>>(StringComparer.Ordinal);
        foreach (var (key, assignments) in latestFirst.Reverse().SelectMany(o => o.Fields))
        {
            if (fields.TryGetValue(key, out var earlier)) earlier.AddRange(assignments);
            else fields.Add(key, [.. assignments]);
        }

        return new ObjectOutline(latestFirst[0].Origin, fields);
    }
}
