using System.Globalization;
using System.Text;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// One process's claim on slices (hash partitions of the persistence IDs) of a projection, with its current problem or an empty string.
/// </summary>
internal sealed record ProcessClaim(string Id, List<SliceRange> Slices, string Problem)
{
    /// <summary>Whether the process has a callback for erasure notices.</summary>
    public bool HandlesErasures { get; init; }

    /// <summary>The lease that the stored claim is attached to.</summary>
    public long Lease { get; init; }
}

/// <summary>Records where a projection's offsets come from, so that a restore or a different journal can be detected.</summary>
/// <param name="KeyPrefix">The key prefix of the journal.</param>
/// <param name="RaftClusterId">
/// The ID of the Raft cluster that stored the offsets, which a restore changes. Zero while an operator still has to choose the first
/// position.
/// </param>
/// <param name="LastResumeRequestId">The ID of the operator's last request to resume the projection that was carried out.</param>
internal sealed record OffsetSource(string KeyPrefix, long RaftClusterId, long LastResumeRequestId)
{
    /// <summary>
    /// The value of <see cref="RaftClusterId"/> after a rollback (a return of the cluster to older data). A rollback keeps the cluster's
    /// ID, so this value forces the mismatch that makes replicas of every release stop, as they do after a restore.
    /// </summary>
    public const long RolledBack = -1;

    /// <summary>
    /// The cluster's ID before the last restore, or zero. The projection's registrations in the journal still name that ID until they are
    /// updated, and must still be recognized as belonging to these offsets.
    /// </summary>
    public long FormerRaftClusterId { get; init; }

    public OffsetSource MoveTo(long raftClusterId) =>
        raftClusterId == RaftClusterId ? this : this with { RaftClusterId = raftClusterId, FormerRaftClusterId = RaftClusterId };
}

/// <summary>
/// An immutable snapshot, at one revision, of the keys through which the replicas of a projection coordinate. Its writes succeed only if no
/// process, claim or source has changed since that revision.
/// </summary>
/// <remarks>
/// The keys are under one prefix in the store that holds the projection's offsets:
/// <list type="bullet">
/// <item><c>offsets/</c>: how far each range of slices has been handled (see <see cref="WorkerOffsets"/>).</item>
/// <item><c>processes/</c>: one leased key per live process, with its configured number of workers.</item>
/// <item><c>running/</c>: one leased <see cref="ProcessClaim"/> per process.</item>
/// <item><c>source</c>: the <see cref="OffsetSource"/>.</item>
/// </list>
/// </remarks>
internal sealed class ProjectionCoordination
{
    private const int MaxProblemLength = 2000;
    private const string ErasuresMarker = " erasures";

    private const string NewAfterRestoreWarning =
        "It is new to a journal that was once restored. If it ran before that restore, rebuild its read model, which may contain lost "
        + "events.";

    /// <summary>Starts the key prefixes of other journals that use the same projection name. It sorts after all other keys.</summary>
    private const char OtherJournalMarker = '~';

    private readonly QuorumStore _store;
    private readonly List<StoreEntry> _entries;
    private readonly long _revision;

    private ProjectionCoordination(QuorumStore store, string prefix, List<StoreEntry> entries, long revision)
    {
        _store = store;
        _entries = entries;
        _revision = revision;
        Prefix = prefix;
        Claims = [.. GetEntries(ClaimPrefix).Select(ReadClaim)];
        var fields = GetEntries(SourceKey).FirstOrDefault()?.Value.ToString().Split(' ') ?? [];
        if (fields.Length < 3) return;
        OffsetSource = new(KeyPrefix: fields[0], RaftClusterId: ReadNumber(fields[1]), LastResumeRequestId: ReadNumber(fields[2]))
        {
            FormerRaftClusterId = fields.Length == 4 ? ReadNumber(fields[3]) : 0,
        };
    }

    public string Prefix { get; }

    public string OffsetPrefix => $"{Prefix}offsets/";

    public string ProcessPrefix => $"{Prefix}processes/";

    /// <summary>The range of all keys except the offsets.</summary>
    public StoreRange CoordinationKeys => StoreRange.Between(ProcessPrefix, $"{SourceKey}\0");

    /// <summary>The ID of the Raft cluster that the keys were read from.</summary>
    public long RaftClusterId { get; private init; }

    /// <summary>Null for a new projection, and for a stored one that has no source yet.</summary>
    public OffsetSource? OffsetSource { get; }

    public List<ProcessClaim> Claims { get; }

    public List<StoreEntry> Processes => [.. GetEntries(ProcessPrefix)];

    /// <summary>Whether every process has a claim.</summary>
    public bool AllProcessesHaveClaims =>
        Processes.TrueForAll(process => Claims.Exists(claim => ProcessPrefix + claim.Id == $"{process.Key}"));

    public bool IsIdle => AllProcessesHaveClaims && Claims.TrueForAll(claim => claim.Slices.Count == 0);

    /// <summary>
    /// Whether the cluster has started from copied data directories since the offsets or the source were last stored. A restore from a
    /// backup also skips revisions, but does not count, because it changes the Raft cluster ID.
    /// </summary>
    public bool HasStartedFromCopies => OffsetSource?.RaftClusterId == RaftClusterId
        && _revision - GetEntries(OffsetPrefix).Concat(GetEntries(SourceKey)).Max(entry => entry.ModRevision)
            > IssuedOffsets.MinSkippedRevisions;

    private string ClaimPrefix => $"{Prefix}running/";

    private string SourceKey => $"{Prefix}source";

    /// <summary>
    /// Reads a projection's keys, creating its source if needed. The first journal that uses a name gets that name's key prefix, and each
    /// further journal gets a prefix below it.
    /// </summary>
    public static async Task<ProjectionCoordination> OpenAsync(ProjectionSettings projection, CancellationToken stop)
    {
        var keyPrefix = projection.Journal.Keys.Prefix;
        while (true)
        {
            // "outer" has the keys under the projection's name, and "inner" has those under this journal's own prefix.
            var outer = await ReadAsync(projection.Store, $"{ProjectionSettings.Root}{projection.Name}/", stop).AnyContext();
            if (outer.OffsetSource?.KeyPrefix == keyPrefix) return outer;
            var inner = await ReadAsync(projection.Store, $"{outer.Prefix}{OtherJournalMarker}{keyPrefix}/", stop).AnyContext();
            if (inner.OffsetSource is not null) return inner;
            var isFirst = outer.OffsetSource is null && await outer.BelongsToAsync(projection, stop).AnyContext();

            // The name is already used for another journal. This journal's events may be copies of that journal's, which the read model
            // already contains, so an operator must choose the position.
            var needsPosition = !isFirst && await HasEventsAsync(projection.Journal, stop).AnyContext();
            var raftClusterId = needsPosition ? 0 : await outer.FindOriginAsync(projection, stop).AnyContext();

            // Store a source with no resume request carried out yet (zero) and no position (null). The next iteration reads the result.
            await (isFirst ? outer : inner).TrySetAsync(new(keyPrefix, raftClusterId, 0), null, stop).AnyContext();
        }
    }

    /// <summary>Reads the keys of a registered projection. Returns null if its offsets are in another store.</summary>
    public static async Task<ProjectionCoordination?> FindAsync(
        QuorumStore store, ProjectionRegistration registration, CancellationToken stop)
    {
        var keyPrefix = registration.Cluster.Keys.Prefix;
        var coordination = await ReadAsync(store, $"{ProjectionSettings.Root}{registration.Name}/", stop).AnyContext();
        if (coordination.OffsetSource?.KeyPrefix != keyPrefix)
            coordination = await ReadAsync(store, $"{coordination.Prefix}{OtherJournalMarker}{keyPrefix}/", stop).AnyContext();
        return registration.OffsetsRaftClusterId != 0 && coordination.Owns(registration) ? coordination : null;
    }

    public static async Task<ProjectionCoordination> ReadAsync(QuorumStore store, string prefix, CancellationToken stop)
    {
        var request = StoreRange.Between($"{prefix}offsets/", $"{prefix}source\0").Interval.ToRequest(limit: 0);
        var (found, revision) = await store.RangeAsync(request, stop).AnyContext();
        var entries = found.Kvs.Select(entry => entry.ToEntry());
        return new(store, prefix, [.. entries], revision) { RaftClusterId = (long)(found.Header?.ClusterId ?? store.Gateway.ClusterId) };
    }

    public Task<ProjectionCoordination> ReadAgainAsync(CancellationToken stop) => ReadAsync(_store, Prefix, stop);

    /// <summary>
    /// Whether a registration belongs to these offsets. The offset store that it names must be unset
    /// (zero), this store's ID, or an ID that this store had before a restore.
    /// </summary>
    public bool Owns(ProjectionRegistration registration) =>
        new[] { 0, RaftClusterId, OffsetSource?.RaftClusterId, OffsetSource?.FormerRaftClusterId }
            .Contains(registration.OffsetsRaftClusterId);

    /// <summary>Returns the stored positions, in the order of their slices.</summary>
    /// <exception cref="InvalidDataException">The offsets are corrupt.</exception>
    public List<JournalPosition> ReadPositions() => WorkerOffsets.Read(OffsetPrefix, GetEntries(OffsetPrefix));

    /// <summary>
    /// Returns no positions if the offsets are corrupt. The workers report that, and an operator must still be able to replace them.
    /// </summary>
    public List<JournalPosition> TryReadPositions()
    {
        try
        {
            return ReadPositions();
        }
        catch (InvalidDataException)
        {
            return [];
        }
    }

    /// <summary>Returns how far each range of slices has been handled in one cluster.</summary>
    public List<SliceRangeOffset> ReadHandledOffsets(int clusterIndex) =>
        ReadPositions().ConvertAll(position => new SliceRangeOffset(position.Slices.Last, position.GetOffset(clusterIndex)));

    /// <summary>
    /// Stores the source and, optionally, one position for all slices. Returns false if the keys have changed since this snapshot.
    /// </summary>
    public Task<bool> TrySetAsync(OffsetSource source, JournalPosition? position, CancellationToken stop)
    {
        var text = FormattableString.Invariant(
            $"{source.KeyPrefix} {source.RaftClusterId} {source.LastResumeRequestId} {source.FormerRaftClusterId}");
        var writes = new StoreTransaction().Put(SourceKey, text);
        if (position is not null) WorkerOffsets.Replace(writes, OffsetPrefix, position);
        return TryCommitAsync(writes, stop);
    }

    /// <summary>Whether exactly this claim is stored, and no process has joined since it was written.</summary>
    public bool IsClaimCurrent(ProcessClaim claim, long lease) => GetEntries(ClaimPrefix + claim.Id).Any(entry =>
        entry.Lease == lease && entry.Value == Encode(claim) && Processes.TrueForAll(process => process.ModRevision < entry.ModRevision));

    /// <summary>
    /// Whether every claim was rewritten after the process <paramref name="id"/> joined, which proves that their owners are alive. A lease
    /// does not prove that, because a dead process still has its lease after an outage.
    /// </summary>
    public bool IsConfirmedFor(string id) =>
        GetEntries(ProcessPrefix + id).Any(own => GetEntries(ClaimPrefix).All(claim => claim.ModRevision > own.ModRevision));

    /// <summary>Stores a claim. Returns false if the keys have changed since this snapshot.</summary>
    public Task<bool> TryClaimAsync(ProcessClaim claim, long lease, CancellationToken stop) =>
        TryCommitAsync(new StoreTransaction().Put(ClaimPrefix + claim.Id, Encode(claim), lease), stop);

    private static Bytes Encode(ProcessClaim claim) => Encoding.UTF8.GetBytes(
        $"{string.Join(' ', claim.Slices.OrderBy(own => own.First))}{(claim.HandlesErasures ? ErasuresMarker : "")}\n"
        + claim.Problem[..Math.Min(claim.Problem.Length, MaxProblemLength)]);

    private static long ReadNumber(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static async Task<bool> HasEventsAsync(JournalRouter journal, CancellationToken stop)
    {
        var ids = PersistenceKeys.WithPrefix(journal.Keys.Ids);
        foreach (var cluster in (await journal.RequireAllAsync(stop).AnyContext()).Clusters)
            if (await new StoreReader(cluster.UnqueuedStore).FindFirstAsync(ids, stop).AnyContext() is not null)
                return true;
        return false;
    }

    /// <summary>
    /// Returns the cluster ID to record in a new source. That is normally the current ID. But the projection may only seem new because the
    /// cluster was restored from a backup that predates its keys. If the journal is in the same cluster, it still names the ID from before
    /// the restore until its next write, and recording that ID makes the projection stop as after any restore.
    /// </summary>
    private async Task<long> FindOriginAsync(ProjectionSettings projection, CancellationToken stop)
    {
        foreach (var cluster in (await projection.Journal.RequireAllAsync(stop).AnyContext()).Clusters)
        {
            var registration = await ProjectionRegistration.ReadAsync(cluster, projection.Name, stop).AnyContext();
            if (registration.RaftClusterId != RaftClusterId) continue;
            var metadata = new JournalMetadata(cluster.UnqueuedStore, cluster.Keys);
            var (issued, _) = await metadata.ReadOffsetsAsync(stop).AnyContext();

            // Each restore starts a new era (a separate range of offsets), so several eras show an earlier restore. An era with marker zero
            // only holds the writes of plain transactions, and does not count.
            var wasRestored = issued.ClusterId == RaftClusterId && issued.Eras.Count(era => era.Marker != 0) > 1;
            if (wasRestored && projection is { ContinuesAfterRestore: false, Database: null })
                projection.Failed?.Invoke(new(NewAfterRestoreWarning));
            if (issued.ClusterId != 0) return issued.ClusterId;
        }

        return RaftClusterId;
    }

    /// <summary>Whether the stored offsets, which have no recorded source, could have been issued by the projection's journal.</summary>
    private async Task<bool> BelongsToAsync(ProjectionSettings projection, CancellationToken stop)
    {
        var positions = ReadPositions();
        var clusterCount = (await projection.Journal.RequireAllAsync(stop).AnyContext()).Clusters.Length;

        // An unknown offset without a point to resume from cannot be explained by a restore, so it is another journal's.
        for (var clusterIndex = 0; clusterIndex < clusterCount; clusterIndex++)
            if (await new LostOffsets(projection.Journal).FindAsync(positions, clusterIndex, stop).AnyContext() is { ResumeOffset: 0 })
                return false;
        return positions.TrueForAll(position => position.Offsets.Length <= clusterCount);
    }

    private IEnumerable<StoreEntry> GetEntries(Bytes prefix) => _entries.Where(entry => entry.Key.Span.StartsWith(prefix.Span));

    private ProcessClaim ReadClaim(StoreEntry entry)
    {
        var lines = entry.Value.ToString().Split('\n', 2);

        // Reuse the parser of positions, whose text begins with a range of slices.
        var slices = lines[0].Split(' ').Select(range => JournalPosition.Parse($"{range}:0:0")?.Slices).OfType<SliceRange>();
        return new(entry.Key.ToString()[ClaimPrefix.Length..], [.. slices], lines.ElementAtOrDefault(1) ?? "")
        {
            HandlesErasures = lines[0].EndsWith(ErasuresMarker, StringComparison.Ordinal),
            Lease = entry.Lease,
        };
    }

    /// <summary>
    /// Commits only if no process, claim or source is newer than this snapshot, which also makes a delayed request harmless.
    /// </summary>
    private async Task<bool> TryCommitAsync(StoreTransaction writes, CancellationToken stop)
    {
        var unchanged = Txn.ModifiedBefore(Txn.Wrap(CoordinationKeys.Interval.Start), _revision + 1);
        unchanged.RangeEnd = Txn.Wrap(CoordinationKeys.Interval.RangeEnd);
        writes.Request.Compare.Add(unchanged);
        return (await _store.CommitAsync(writes.Request, stop).AnyContext()).Response.Succeeded;
    }
}
