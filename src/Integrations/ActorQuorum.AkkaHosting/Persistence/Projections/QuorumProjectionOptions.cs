using System.Data.Common;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Projections;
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

    /// <summary>
    /// The read model's SQL database. If it is set, the projection commits its offset there in the handler's
    /// <see cref="ProjectionBatch.DbTransaction"/>, and creates the table <c>actorquorum_offsets</c> for that if it is missing.
    /// </summary>
    public DbDataSource? Database { get; set; }

    /// <summary>
    /// A callback that removes everything that an erased persistence ID has contributed to the read model. It must do so completely,
    /// because after a repair the projection receives the ID's events again. Without it, an erasure names the projection in its result, and
    /// a repair stops the projection.
    /// </summary>
    public Func<ErasureNotice, Task>? OnErased { get; set; }

    /// <summary>
    /// Raise this number when you change the projection's query. The new query then takes over at the current offset, and replicas with the
    /// former query stop working. Without that, a replica with a changed query waits for an operator. The default is 0.
    /// </summary>
    public int Version { get; set; }

    /// <summary>
    /// Whether the read model is right without the events that actors had deleted before it could read them. By default, a projection that
    /// starts from the beginning of a journal with deleted events is degraded until an operator accepts that.
    /// </summary>
    public bool AcceptsDeletedEvents { get; set; }

    /// <summary>
    /// How long one call of the handler or of <see cref="OnErased"/> may take, up to a day. After that, its token is cancelled, and the
    /// health check names the event. The batch is retried once the call has thrown. The default is one minute.
    /// </summary>
    public TimeSpan HandlerTimeout { get; set; } = ProjectionSettings.DefaultHandlerTimeout;

    /// <summary>The store for the offsets and for the handler's transaction. Null uses the one from <c>WithQuorum</c>.</summary>
    public QuorumStore? Store { get; set; }

    /// <summary>The lag of this replica's workers above which the health check is degraded. The default is one minute.</summary>
    public TimeSpan MaxLag { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// How many bytes of deleted events each cluster retains until the projection has handled them, up to 1 GiB. The default is 64 MiB.
    /// When the limit is exceeded, the projection misses deleted events, and its health check is degraded.
    /// </summary>
    public long MaxKeptBytes { get; set; } = ProjectionSettings.DefaultMaxKeptBytes;

    /// <summary>The maximum delay before a failed batch is retried, from 200 ms to an hour. The default is 30 seconds.</summary>
    public TimeSpan MaxBackoff { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether the projection continues after its journal was restored from a backup. Set this only if the whole read model is written
    /// through <see cref="ProjectionBatch.Transaction"/> to the journal's only cluster, because any other read model keeps the effects of
    /// lost events. By default, the projection stops, and its health check is degraded until an operator resumes it. A projection with a
    /// <see cref="Database"/> needs no such setting, because it stops only if it has handled events that are lost.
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
        if (Version < 0) return $"Version is {Version}: use 0 or more";
        if (HandlerTimeout is not { Ticks: > 0, TotalDays: <= 1 })
            return $"HandlerTimeout is {HandlerTimeout}: use a positive time up to a day";
        if (Database is not null && ContinuesAfterRestore) return "ContinuesAfterRestore would keep lost events in its Database: remove it";
        if (MaxLag <= TimeSpan.Zero) return $"MaxLag is {MaxLag}: use a positive time";
        return MaxBackoff is { TotalMilliseconds: >= 200, TotalHours: <= 1 } ? null : $"MaxBackoff is {MaxBackoff}: use 200 ms to an hour";
    }
}
