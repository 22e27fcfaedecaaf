using System.Data.Common;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The settings that all workers of a projection share. A projection passes journal events to a handler, usually to update a read model,
/// and stores how far it has come.
/// </summary>
/// <param name="Name">The projection's name, which is part of its keys.</param>
/// <param name="Journal">The journal that the projection reads.</param>
/// <param name="Store">The store that holds the projection's offsets.</param>
/// <param name="Tag">The tag that selects the events, or null for all events.</param>
/// <param name="HandleAsync">The handler, which receives a batch of events.</param>
internal sealed record ProjectionSettings(
    string Name, JournalRouter Journal, QuorumStore Store, string? Tag, Func<HandlerCall, Task> HandleAsync)
{
    public const string Root = "akka-projections/";
    public const long DefaultMaxKeptBytes = 64 << 20;

    /// <summary>How long a stopping worker may take to finish its batch before the handler's token is cancelled.</summary>
    public static readonly TimeSpan StopGracePeriod = TimeSpan.FromSeconds(20);

    public static readonly TimeSpan DefaultHandlerTimeout = TimeSpan.FromMinutes(1);

    public int BatchSize { get; init; } = 32;

    /// <summary>Receives one erasure notice. Without it, the projection passes notices.</summary>
    public Func<HandlerCall, Task>? HandleErasureAsync { get; init; }

    /// <summary>The read model's database if the offsets are committed there, or null.</summary>
    public DbDataSource? Database { get; init; }

    /// <summary>A replica whose version is above the registered one makes its query the registered one.</summary>
    public int Version { get; init; }

    /// <summary>Whether the read model is right without the events that were deleted before the projection could read them.</summary>
    public bool AcceptsDeletedEvents { get; init; }

    public TimeSpan HandlerTimeout { get; init; } = DefaultHandlerTimeout;

    /// <summary>Wakes the idle workers of this process, so that they look for notices and check their database.</summary>
    public WakeSignal Wake { get; } = new();

    /// <summary>How many bytes of deleted events each cluster retains until the projection has handled them.</summary>
    public long MaxKeptBytes { get; init; } = DefaultMaxKeptBytes;

    public TimeSpan MaxLag { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether the projection continues by itself after a restore, which may have lost events that it had already handled.
    /// </summary>
    public bool ContinuesAfterRestore { get; init; }

    public TimeSpan MaxBackoff { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Called for each error of a worker, and for each new problem of the process.</summary>
    public Action<ProjectionProblem>? Failed { get; init; }

    /// <summary>Called when the lag starts to exceed <see cref="MaxLag"/>.</summary>
    public Action FellBehind { get; init; } = () => { };

    /// <summary>Returns whether the calling thread is running an actor, through which the handler may be reading the read model.</summary>
    public Func<bool>? IsInActor { get; init; }

    /// <summary>The lease under which the process has claimed a worker's slices.</summary>
    public long Lease { get; init; }

    public OperatorAdvice Advice => new(Name, Journal.Keys.Prefix);

    /// <summary>A rebuild records that deleted events are lacking, because <c>aq</c> does not know the application's options.</summary>
    public ProjectionRegistration DropAcceptedDefects(ProjectionRegistration registration) =>
        AcceptsDeletedEvents ? registration with { Defects = registration.Defects & ~ReadModelDefects.LacksDeletedEvents } : registration;
}

/// <summary>The arguments of one call of a projection's handler.</summary>
/// <param name="Slices">The worker's slices.</param>
/// <param name="Events">Some events, or one erasure notice.</param>
/// <param name="Writes">The transaction that stores the offset, unless the projection has a database.</param>
/// <param name="Stop">Cancels the call.</param>
internal sealed record HandlerCall(SliceRange Slices, IReadOnlyList<FoundEvent> Events, StoreTransaction Writes, CancellationToken Stop)
{
    /// <summary>The transaction that stores the offset if the projection has a database, or null.</summary>
    public DbTransaction? DbTransaction { get; init; }

    /// <summary>Whether the projection had passed these events before it was rewound.</summary>
    public bool IsReplay { get; init; }
}

/// <summary>A problem of a projection, for logs, health checks and the operator's tools.</summary>
/// <param name="Text">The description, in complete sentences.</param>
/// <param name="Cause">The exception, or null.</param>
internal sealed record ProjectionProblem(string Text, Exception? Cause = null)
{
    /// <summary>Whether only an operator can resolve the problem.</summary>
    public bool NeedsDecision { get; init; }

    /// <summary>
    /// The text that is written to the store. It contains no persistence ID and no payload, because an erasure would not remove them.
    /// </summary>
    public string StoredText { get; init; } = Text;

    public static ProjectionProblem From(string subject, Exception cause) => new($"{subject}: {cause.Message.TrimEnd('.')}.", cause);
}
