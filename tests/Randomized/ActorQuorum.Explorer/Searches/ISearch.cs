namespace ActorQuorum.Explorer.Searches;

/// <summary>A search that does the same work on every machine, and ends at its first counterexample.</summary>
internal interface ISearch
{
    SearchResult Run();
}

/// <summary>The number of states that a search has checked, its runs for liveness, and what it has found.</summary>
internal sealed record SearchResult(long States, long LivenessRuns, Counterexample? Counterexample);
