using System.Globalization;
using System.Text;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Appends.Slots;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Projections;

/// <summary>The slices that a process works on, and its problem or an empty text.</summary>
internal sealed record ProcessClaim(string Id, List<SliceRange> Slices, string Problem)
{
    /// <summary>The <see cref="ProjectionPlan.QueryId"/>, or empty for an older process, which halts if the slot's tag changes.</summary>
    public string QueryId { get; init; } = "";

    /// <summary>The lease of a stored claim.</summary>
    public long Lease { get; init; }
}

/// <summary>The source of a projection's offsets.</summary>
/// <param name="KeyPrefix">The journal.</param>
/// <param name="RaftId">The cluster that has stored them, so that a restore shows. Zero until an operator gives the first position.</param>
/// <param name="Order">The last <see cref="Registration.Order"/> that was carried out.</param>
internal sealed record OffsetSource(string KeyPrefix, long RaftId, long Order)
{
    /// <summary>
    /// Replaces <see cref="RaftId"/> after a rollback, which keeps the cluster's id. Replicas of every release then stop as they do
    /// after a restore.
    /// </summary>
    public const long RolledBack = -1;

    /// <summary>The id before the last restore, or zero. The registrations learn the new one later.</summary>
    public long FormerRaftId { get; init; }

    public OffsetSource MoveTo(long raftId) => raftId == RaftId ? this : this with { RaftId = raftId, FormerRaftId = RaftId };
}

/// <summary>The keys of a projection in the store of its offsets, at one revision (docs/internals/formats.md, "A projection").</summary>
internal sealed class ProjectionFolder
{
    private const int MaxProblemLength = 2000;
    private const string QueryMarker = " query=";

    private const string UnknownAfterRestore =
        "It is new to a journal that was once restored. If it ran before that restore, rebuild its read model, which may contain lost "
        + "events.";

    /// <summary>Begins the folders of other journals, which follow all other keys.</summary>
    private const char OtherJournals = '~';

    private readonly QuorumStore _store;
    private readonly List<StoreEntry> _entries;
    private readonly long _revision;

    private ProjectionFolder(QuorumStore store, string path, List<StoreEntry> entries, long revision)
    {
        _store = store;
        _entries = entries;
        _revision = revision;
        Path = path;
        Claims = [.. GetEntries(ClaimPrefix).Select(ReadClaim)];
        if (GetEntries(SourceKey).FirstOrDefault()?.Value.ToString().Split(' ') is [var keyPrefix, var raftId, var order, .. var rest])
            Source = new(keyPrefix, ReadNumber(raftId), ReadNumber(order)) { FormerRaftId = rest is [var id] ? ReadNumber(id) : 0 };
    }

    public string Path { get; }

    public string OffsetPrefix => $"{Path}offsets/";

    public string ProcessPrefix => $"{Path}processes/";

    /// <summary>All keys but the offsets.</summary>
    public StoreRange Control => StoreRange.Between(ProcessPrefix, $"{SourceKey}\0");

    /// <summary>The cluster that has answered.</summary>
    public long RaftId { get; private init; }

    /// <summary>Null for a new projection, and for one of version 0.11.</summary>
    public OffsetSource? Source { get; }

    public List<ProcessClaim> Claims { get; }

    public List<StoreEntry> Processes => [.. GetEntries(ProcessPrefix)];

    /// <summary>A process of version 0.11 works without a claim.</summary>
    public bool HasOnlyClaims => Processes.TrueForAll(process => Claims.Exists(claim => ProcessPrefix + claim.Id == $"{process.Key}"));

    /// <summary>Whether a replica is too old to follow a change of the query, or to preserve the record of one.</summary>
    public bool HasOlderReplica => Claims.Exists(claim => claim.QueryId.Length == 0);

    public bool IsIdle => HasOnlyClaims && Claims.TrueForAll(claim => claim.Slices.Count == 0);

    /// <summary>How far the store's revision has advanced since the offsets were last written, or zero if there are none.</summary>
    public long RevisionsSinceOffsets =>
        _revision - GetEntries(OffsetPrefix).Select(entry => entry.ModRevision).DefaultIfEmpty(_revision).Max();

    private string ClaimPrefix => $"{Path}running/";

    private string SourceKey => $"{Path}source";

    /// <summary>The first journal takes the folder of the name, as in version 0.11. Each further one gets a folder inside it.</summary>
    public static async Task<ProjectionFolder> OpenAsync(ProjectionPlan plan, CancellationToken stop)
    {
        var keyPrefix = plan.Journal.Keys.Prefix;
        while (true)
        {
            var outer = await ReadAsync(plan.Store, $"{ProjectionPlan.Root}{plan.Name}/", stop).AnyContext();
            if (outer.Source?.KeyPrefix == keyPrefix) return outer;
            var inner = await ReadAsync(plan.Store, $"{outer.Path}{OtherJournals}{keyPrefix}/", stop).AnyContext();
            if (inner.Source is not null) return inner;
            var isFirst = outer.Source is null && await outer.BelongsToAsync(plan, stop).AnyContext();

            // The events may be a copy of the other journal's, with the same view.
            var needsPosition = !isFirst && await HasEventsAsync(plan.Journal, stop).AnyContext();
            var raftId = needsPosition ? 0 : await outer.FindOriginAsync(plan, stop).AnyContext();
            await (isFirst ? outer : inner).TrySetAsync(new(keyPrefix, raftId, 0), null, stop).AnyContext();
        }
    }

    /// <summary>Returns the folder of a registered projection, or null if its offsets are in another store.</summary>
    public static async Task<ProjectionFolder?> FindAsync(QuorumStore store, Registration stored, CancellationToken stop)
    {
        var keyPrefix = stored.Part.Keys.Prefix;
        var folder = await ReadAsync(store, $"{ProjectionPlan.Root}{stored.Name}/", stop).AnyContext();
        if (folder.Source?.KeyPrefix != keyPrefix)
            folder = await ReadAsync(store, $"{folder.Path}{OtherJournals}{keyPrefix}/", stop).AnyContext();
        return stored.OffsetsIn != 0 && folder.Owns(stored) ? folder : null;
    }

    public static async Task<ProjectionFolder> ReadAsync(QuorumStore store, string path, CancellationToken stop)
    {
        var request = StoreReader.Request(StoreRange.Between($"{path}offsets/", $"{path}source\0").Interval, limit: 0);
        var (found, revision) = await store.RangeAsync(request, stop).AnyContext();
        var entries = found.Kvs.Select(next =>
            new StoreEntry(next.Key.Memory, next.Value.Memory, next.CreateRevision, next.ModRevision, next.Version) { Lease = next.Lease });
        return new(store, path, [.. entries], revision) { RaftId = (long)(found.Header?.ClusterId ?? store.Gateway.ClusterId) };
    }

    public Task<ProjectionFolder> ReadAgainAsync(CancellationToken stop) => ReadAsync(_store, Path, stop);

    /// <summary>Whether a registration is free, or names this store or the one that it was restored from.</summary>
    public bool Owns(Registration stored) =>
        stored.OffsetsIn is var id && (id == 0 || id == RaftId || id == Source?.RaftId || id == Source?.FormerRaftId);

    /// <exception cref="InvalidDataException">The offsets are damaged.</exception>
    public List<JournalPosition> ReadPositions() => WorkerOffsets.Read(OffsetPrefix, GetEntries(OffsetPrefix));

    /// <inheritdoc cref="ReadPositions"/>
    public List<PassedSlices> ReadPassed(int cluster) =>
        ReadPositions().ConvertAll(position => new PassedSlices(position.Slices.Last, position.GetOffset(cluster)));

    /// <summary>Stores the source, and a position if there is one. Returns false if this folder is outdated.</summary>
    public Task<bool> TrySetAsync(OffsetSource source, JournalPosition? position, CancellationToken stop)
    {
        var text = FormattableString.Invariant($"{source.KeyPrefix} {source.RaftId} {source.Order} {source.FormerRaftId}");
        var writes = new StoreTransaction().Put(SourceKey, text);
        if (position is not null) WorkerOffsets.Replace(writes, OffsetPrefix, position);
        return TryCommitAsync(writes, stop);
    }

    /// <summary>Whether the store has exactly this claim, and no process has come since.</summary>
    public bool Has(ProcessClaim claim, long lease) => GetEntries(ClaimPrefix + claim.Id).Any(entry =>
        entry.Lease == lease && entry.Value == Encode(claim) && Processes.TrueForAll(process => process.ModRevision < entry.ModRevision));

    /// <summary>Whether all claims were written since a process has come. After an outage, a dead process still has its lease.</summary>
    public bool IsConfirmedFor(string id) =>
        GetEntries(ProcessPrefix + id).Any(own => GetEntries(ClaimPrefix).All(claim => claim.ModRevision > own.ModRevision));

    /// <summary>Returns false if this folder is outdated.</summary>
    public Task<bool> TryClaimAsync(ProcessClaim claim, long lease, CancellationToken stop) =>
        TryCommitAsync(new StoreTransaction().Put(ClaimPrefix + claim.Id, Encode(claim), lease), stop);

    private static Bytes Encode(ProcessClaim claim) => Encoding.UTF8.GetBytes(
        $"{string.Join(' ', claim.Slices.OrderBy(own => own.First))}{QueryMarker}{claim.QueryId}\n"
        + claim.Problem[..Math.Min(claim.Problem.Length, MaxProblemLength)]);

    private static long ReadNumber(string text) => long.TryParse(text, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private static async Task<bool> HasEventsAsync(JournalRouter journal, CancellationToken stop)
    {
        var ids = PersistenceKeys.WithPrefix(journal.Keys.Ids);
        foreach (var part in (await journal.RequireAllAsync(stop).AnyContext()).Parts)
            if (await new StoreReader(part.Unqueued).FindFirstAsync(ids, stop).AnyContext() is not null)
                return true;
        return false;
    }

    /// <summary>A backup can be older than the folder. Until its next write, a journal in the same cluster shows that restore.</summary>
    private async Task<long> FindOriginAsync(ProjectionPlan plan, CancellationToken stop)
    {
        foreach (var part in (await plan.Journal.RequireAllAsync(stop).AnyContext()).Parts)
        {
            var stored = await Registration.ReadAsync(part, plan.Name, stop).AnyContext();
            if (stored.RaftId != RaftId) continue;
            var (issued, _) = await new JournalQueries(part.Unqueued, part.Keys, isLive: false).ReadOffsetsAsync(stop).AnyContext();
            var wasRestored = issued.ClusterId == RaftId && issued.Eras.Count(era => era.Mark != 0) > 1;
            if (wasRestored && !plan.ContinuesAfterRestore) plan.Failed?.Invoke(new(UnknownAfterRestore));
            if (issued.ClusterId != 0) return issued.ClusterId;
        }

        return RaftId;
    }

    private async Task<bool> BelongsToAsync(ProjectionPlan plan, CancellationToken stop)
    {
        var positions = ReadPositions();
        var clusters = (await plan.Journal.RequireAllAsync(stop).AnyContext()).Parts.Length;
        for (var cluster = 0; cluster < clusters; cluster++)
            if (await new LostOffsets(plan.Journal).FindAsync(positions, cluster, stop).AnyContext() is { ResumeOffset: 0 })
                return false;
        return positions.TrueForAll(position => position.Offsets.Length <= clusters);
    }

    private IEnumerable<StoreEntry> GetEntries(Bytes prefix) => _entries.Where(entry => entry.Key.Span.StartsWith(prefix.Span));

    private ProcessClaim ReadClaim(StoreEntry entry)
    {
        var lines = entry.Value.ToString().Split('\n', 2);
        var slices = lines[0].Split(' ').Select(range => JournalPosition.Parse($"{range}:0:0")?.Slices).OfType<SliceRange>();
        return new(entry.Key.ToString()[ClaimPrefix.Length..], [.. slices], lines.ElementAtOrDefault(1) ?? "")
        {
            QueryId = lines[0].Split(QueryMarker).ElementAtOrDefault(1) ?? "",
            Lease = entry.Lease,
        };
    }

    /// <summary>No process, claim or source may be newer than this folder. So a late request changes nothing either.</summary>
    private async Task<bool> TryCommitAsync(StoreTransaction writes, CancellationToken stop)
    {
        var unchanged = Txn.ModifiedBefore(Txn.Wrap(Control.Interval.Start), _revision + 1);
        unchanged.RangeEnd = Txn.Wrap(Control.Interval.RangeEnd);
        writes.Request.Compare.Add(unchanged);
        return (await _store.CommitAsync(writes.Request, stop).AnyContext()).Response.Succeeded;
    }
}
