namespace ActorQuorum;

/// <summary>One cluster of a journal.</summary>
public sealed record JournalClusterStatus
{
    internal JournalClusterStatus()
    {
    }

    /// <summary>The name. The cluster that the journal began in is called <c>first</c>.</summary>
    public string Name { get; internal init; } = "";

    /// <summary>The client addresses that the journal has recorded. If there are none, each program must name the cluster.</summary>
    public IReadOnlyList<string> Endpoints { get; internal init; } = [];

    /// <summary>The number of slices whose writes it takes.</summary>
    public int Slices { get; internal init; }

    /// <summary>The number of slices that it has handed over, and for which it can still have events and snapshots.</summary>
    public int FormerSlices { get; internal init; }

    /// <summary>The number of slices that it has not got yet. It stays above 0 if adding the cluster was interrupted.</summary>
    public int PlannedSlices { get; internal init; }

    /// <summary>Why it cannot serve the journal, or null.</summary>
    public QuorumException? Problem { get; internal init; }
}
