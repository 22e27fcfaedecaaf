using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Journals.Projections;
using ActorQuorum.StateMachine.Appends.Slots;
using ActorQuorum.Stores;

namespace ActorQuorum.AkkaHosting;

/// <summary>The settings of a projection.</summary>
public sealed class QuorumProjectionOptions
{
    /// <summary>How many workers share the slices, from 1 to 1,024. The default is 1. You can change it at any time.</summary>
    public int Workers { get; set; } = 1;

    /// <summary>The most stored events in a batch, from 1 to 10,000. The default is 32. A worker never waits to fill a batch.</summary>
    public int BatchSize { get; set; } = 32;

    /// <summary>The <see cref="QuorumPersistenceOptions.Identifier"/> of the journal.</summary>
    public string Journal { get; set; } = PluginSettings.DefaultIdentifier;

    /// <summary>The store for the offsets and for the handler's transaction. Null uses the one from <c>WithQuorum</c>.</summary>
    public QuorumStore? Store { get; set; }

    /// <summary>The health check fails while a worker of this process is further behind. The default is one minute.</summary>
    public TimeSpan MaxLag { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// The size of the deleted events that each cluster keeps until the projection has handled them, up to 1 GiB. The default is 64 MiB.
    /// Beyond it, the projection misses events, and its health check fails.
    /// </summary>
    public long MaxKeptBytes { get; set; } = ProjectionPlan.DefaultMaxKeptBytes;

    /// <summary>The longest pause after an error, from 200 ms to an hour. The default is 30 seconds.</summary>
    public TimeSpan MaxBackoff { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Whether the projection goes on after a restore. That is right if its whole view is in <see cref="ProjectionBatch.Transaction"/>, and
    /// in the journal's only cluster. Any other view keeps the effects of lost events. By default, it stops, and its health check says so.
    /// </summary>
    public bool ContinuesAfterRestore { get; set; }

    /// <summary>Gets each event that cannot be read, and returns true to continue without it. By default, the projection waits.</summary>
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
