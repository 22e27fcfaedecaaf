using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals.Projections;
using ActorQuorum.StateMachine.Journal.Slots;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting;

/// <summary>The settings of a projection, which builds a read model from journal events. See <c>WithQuorumProjection</c>.</summary>
public sealed class QuorumProjectionOptions
{
    /// <summary>
    /// The number of parallel workers across all replicas, from 1 to 1,024. Each worker handles a share of the persistence IDs. The default
    /// is 1. You can change it at any time.
    /// </summary>
    public int Workers { get; set; } = 1;

    /// <summary>
    /// The maximum number of stored events in a batch, from 1 to 10,000. The default is 32. A worker never waits to fill a batch.
    /// </summary>
    public int BatchSize { get; set; } = 32;

    /// <summary>The <see cref="QuorumPersistenceOptions.Identifier"/> of the journal.</summary>
    public string Journal { get; set; } = PluginSettings.DefaultIdentifier;

    /// <summary>The store for the offsets and for the handler's transaction. Null uses the one from <c>WithQuorum</c>.</summary>
    public QuorumStore? Store { get; set; }

    /// <summary>The lag of this replica's workers above which the health check is degraded. The default is one minute.</summary>
    public TimeSpan MaxLag { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How many bytes of deleted events each cluster retains until the projection has handled them, up to 1 GiB. The default is 64 MiB.
    /// When the limit is exceeded, the projection misses deleted events, and its health check is degraded.
    /// </summary>
    public long MaxKeptBytes { get; set; } = ProjectionPlan.DefaultMaxKeptBytes;

    /// <summary>The maximum delay before a failed batch is retried, from 200 ms to an hour. The default is 30 seconds.</summary>
    public TimeSpan MaxBackoff { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether the projection continues after its journal was restored from a backup. Set this only if the whole read model is written
    /// through <see cref="ProjectionBatch.Transaction"/> to the journal's only cluster, because any other read model keeps the effects of
    /// lost events. By default, the projection stops, and its health check is degraded until an operator resumes it.
    /// </summary>
    public bool ContinuesAfterRestore { get; set; }

    /// <summary>
    /// A callback that receives each unreadable event's error and returns true to skip the event. By default, the projection keeps
    /// retrying.
    /// </summary>
    public Func<UnreadableEventException, bool>? SkipUnreadable { get; set; }

    internal string? FindProblem()
    {
        if (Workers is < 1 or > ProjectionProcess.MaxWorkers) return $"Workers is {Workers}: use 1 to 1,024";
        if (BatchSize is < 1 or > 10_000) return $"BatchSize is {BatchSize}: use 1 to 10,000";
        if (MaxKeptBytes is < 1 or > ProjectionSlot.HighestLimitBytes) return $"MaxKeptBytes is {MaxKeptBytes}: use 1 byte to 1 GiB";
        if (MaxLag <= TimeSpan.Zero) return $"MaxLag is {MaxLag}: use a positive time";
        return MaxBackoff is { TotalMilliseconds: >= 200, TotalHours: <= 1 } ? null : $"MaxBackoff is {MaxBackoff}: use 200 ms to an hour";
    }
}
