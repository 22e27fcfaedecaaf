using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>The settings that all workers of a projection share.</summary>
/// <param name="Name">The name in its keys.</param>
/// <param name="Journal">The journal that it reads.</param>
/// <param name="Store">The store of its offsets.</param>
/// <param name="Tag">The tag of its events, or null for all.</param>
/// <param name="HandleAsync">Gets the events, and can add writes to the transaction that stores their offset.</param>
internal sealed record ProjectionPlan(
    string Name, JournalRouter Journal, QuorumStore Store, string? Tag,
    Func<SliceRange, IReadOnlyList<FoundEvent>, StoreTransaction, CancellationToken, Task> HandleAsync)
{
    public const string Root = "akka-projections/";

    public int BatchSize { get; init; } = 32;

    /// <summary>Whether it goes on after a restore has lost events that it had handled.</summary>
    public bool ContinuesAfterRestore { get; init; }

    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Gets each error after which a worker begins again.</summary>
    public Action<SliceRange, Exception>? Failed { get; init; }

    public string OffsetPrefix => $"{Root}{Name}/offsets/";
}
