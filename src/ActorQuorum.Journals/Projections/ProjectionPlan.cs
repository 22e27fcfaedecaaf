using ActorQuorum.Commands;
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
    public const long DefaultMaxKeptBytes = 64 << 20;

    /// <summary>How long a worker that leaves can take for its batch, before the handler's token is cancelled.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(20);

    public int BatchSize { get; init; } = 32;

    public long MaxKeptBytes { get; init; } = DefaultMaxKeptBytes;

    public TimeSpan MaxLag { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>Whether it goes on after a restore, which can have lost events that it had handled.</summary>
    public bool ContinuesAfterRestore { get; init; }

    public TimeSpan MinBackoff { get; init; } = TimeSpan.FromMilliseconds(200);

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Gets each error of a worker, and each new problem of the process.</summary>
    public Action<ProjectionProblem>? Failed { get; init; }

    /// <summary>Is called when the lag begins to exceed <see cref="MaxLag"/>.</summary>
    public Action FellBehind { get; init; } = () => { };

    /// <summary>Says whether the calling thread runs an actor, which the handler may have asked to read the read model.</summary>
    public Func<bool>? IsInActor { get; init; }

    /// <summary>The lease under which the process has claimed a worker's slices.</summary>
    public long Lease { get; init; }

    /// <summary>Identifies the query in this process's claim.</summary>
    public string QueryId => Tag is null ? "all" : Convert.ToHexStringLower(KeyName.Of(Tag).Span);

    public Remedies Remedies => new(Name, Journal.Keys.Prefix);
}

/// <param name="Text">Whole sentences.</param>
/// <param name="Cause">The exception, or null.</param>
internal sealed record ProjectionProblem(string Text, Exception? Cause = null)
{
    /// <summary>Whether only an operator can end it.</summary>
    public bool NeedsDecision { get; init; }

    /// <summary>The text for the store. It has no persistence id and no payload, because an erasure would not remove them.</summary>
    public string StoredText { get; init; } = Text;

    public static ProjectionProblem From(string subject, Exception cause) => new($"{subject}: {cause.Message.TrimEnd('.')}.", cause);
}
