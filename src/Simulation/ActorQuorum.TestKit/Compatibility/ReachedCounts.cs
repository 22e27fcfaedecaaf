namespace ActorQuorum.TestKit.Invariants;

/// <summary>The former name of <see cref="CoverageCounts"/>.</summary>
[Obsolete("Use CoverageCounts.", DiagnosticId = Obsoletion.Id)]
public sealed record ReachedCounts : CoverageCounts
{
    public ReachedCounts()
    {
    }

    internal ReachedCounts(CoverageCounts counts)
        : base(counts)
    {
    }
}
