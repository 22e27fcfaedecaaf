namespace ActorQuorum.Journals;

/// <summary>
/// Whether an index query fails when it reaches a repair, after which it would return a persistence ID's events a second time.
/// </summary>
internal enum RepairCheck
{
    /// <summary>It never fails. Projections get an erasure notice instead, and tools only list what is stored.</summary>
    None,

    /// <summary>The reader has seen nothing yet, so the query fails only for a repair that happens while it runs.</summary>
    WhileRunning,

    /// <summary>The reader resumes, so the query fails for any repair after its offset.</summary>
    AfterOffset,
}
