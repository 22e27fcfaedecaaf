using System.Runtime.InteropServices;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.StateMachine.Transactions;
using Google.Protobuf;

namespace ActorQuorum.StateMachine.Views;

/// <summary>
/// An immutable view of the <see cref="KeyValueStore"/> at one revision, which serves read-only requests (ranges, read-only transactions,
/// lease queries and hashes) on any thread. Only <paramref name="compacted"/> is shared with the live store, so a historical read fails
/// once the store has compacted the requested revision.
/// </summary>
internal sealed class KeyValueView(
    KeyIndexRoot index, long revision, CompactedRevision compacted, long responseLimitBytes, MemoryBudget memory)
{
    private const int MaxUncountedCursorBytes = 1 << 20;

    /// <summary>
    /// The approximate minimum encoded size of a transaction's operation, used to estimate the work from the request size.
    /// </summary>
    private const int OperationBytes = 16;

    public CompactionWatermark Watermark { get; } = compacted.Watermark;

    public long Compacted => Watermark.All;

    /// <summary>Whether the store has been compacted since the view was created.</summary>
    public bool WasCompactedSince => compacted.Watermark != Watermark;

    /// <summary>
    /// Whether a later compaction may have removed old versions from this view. That happens only with a purely in-memory index, which
    /// frees versions in place.
    /// </summary>
    public bool MayLackVersions => WasCompactedSince && Index.LosesCompactedVersions;

    public IKeyReader Keys { get; } = index;

    /// <summary>The concrete index behind <see cref="Keys"/>, including its files, for snapshots and background maintenance.</summary>
    public KeyIndexRoot Index => (KeyIndexRoot)Keys;

    public long Revision { get; } = revision;

    /// <summary>The users and roles when the view was created. Queries are authorized against them.</summary>
    public AuthState Auth { get; init; } = AuthState.Initial;

    public AlarmSet Alarms { get; init; } = AlarmSet.None;

    /// <summary>The cluster's feature level when the view was created.</summary>
    public int Level { get; init; } = FeatureLevel.Initial;

    public DeduplicationSummary Writes { get; init; }

    public long QuotaBytes { get; init; } = long.MaxValue;

    /// <summary>
    /// The skipped revisions above <see cref="Compacted"/>. Reads at them are rejected like reads at compacted revisions.
    /// </summary>
    public RevisionGaps Gaps { get; init; } = RevisionGaps.None;

    /// <summary>The cache that all views of the same history share.</summary>
    public LockQueueCache? LockQueues { get; init; }

    /// <summary>Executes a read-only request.</summary>
    /// <param name="query">The encoded query.</param>
    /// <param name="onHashed">For a HashKV request, receives the size of each hashed piece. It can block or throw.</param>
    public CommandResult Query(ReadOnlyMemory<byte> query, Action<long>? onHashed = null)
    {
        // Keep the index's SSTables (Older) from being deleted during the read. A read that may use only the cache does not need them.
        using var files = DiskReads.AreForbidden ? null : Index.Older.Pin();

        // A scan holds a few blocks of each LSM run in memory, and blocks with very long keys are large. In that case, charge them to the
        // memory budget.
        var cursorBytes = Math.Min(Index.Older.CursorBytes, memory.MaxBytes / 2);
        if (cursorBytes <= MaxUncountedCursorBytes || !Scans(query)) return Execute(query, onHashed);
        if (!memory.TryReserve(cursorBytes)) return Rejection.NoMemoryFor(cursorBytes, memory.MaxBytes).At(Revision);
        try
        {
            return Execute(query, onHashed);
        }
        finally
        {
            memory.Return(cursorBytes);
        }
    }

    private static bool Scans(ReadOnlyMemory<byte> query) => Command.TryDecode(query, out var kind, out var request, out _) && kind switch
    {
        CommandKind.Range => RangeFields.Read(request, out var range) is null && !range.Interval.IsSingle && !range.CountOnly,
        CommandKind.Txn or CommandKind.HashKV or CommandKind.LeaseKeys => true,
        _ => false,
    };

    private CommandResult Execute(ReadOnlyMemory<byte> query, Action<long>? onHashed)
    {
        if (!Command.TryDecode(query, out var kind, out var request, out var caller))
        {
            return Rejection.UnknownCommand.At(Revision);
        }

        ReadMeter.Spend(request.Length / OperationBytes);
        if ((AccessRules.Check(Auth, caller, kind, request, Keys) ?? Alarms.Restrict(kind, request)) is { } rejection)
        {
            return rejection.At(Revision);
        }

        return kind switch
        {
            CommandKind.Range => Range(request),
            CommandKind.Txn => Txn(request),
            CommandKind.LeaseKeys => GetLeaseKeys(request),
            CommandKind.Leases => ToResult(LeaseResponses.EncodeIds(Keys.Leases, memory)),
            CommandKind.LeaseAccess => Succeed(default),
            CommandKind.Alarm => ListAlarms(request),
            CommandKind.HashKV => Hash(request, onHashed),
            _ => Rejection.UnknownCommand.At(Revision),
        };
    }

    /// <summary>Lists only those keys of a range that are recent enough to be in the memtable, so it never reads the disk.</summary>
    public LiveKeys ScanMemtable(KeyInterval interval) => new(Index, interval, IKeyReader.Newest);

    /// <summary>Whether a command would noticeably delay the commands after it.</summary>
    public bool IsExpensiveWrite(ReadOnlyMemory<byte> command) =>
        Command.TryDecode(command, out var kind, out var request) && kind == CommandKind.Txn
        && TxnFields.Parse(request, out var txn) is null && RequestCost.IsExpensiveWrite(txn, Keys);

    /// <summary>Returns an error if a transaction would take too long or is not permitted. This check is itself expensive.</summary>
    public CommandResult? RejectIfExcessive(ReadOnlyMemory<byte> request)
    {
        if (!Command.TryDecode(request, out var kind, out var message, out var caller) || kind != CommandKind.Txn) return null;

        using var files = Index.Older.Pin();
        ReadMeter.Spend(message.Length / OperationBytes);

        // Check the permissions first, because the estimate reveals how many keys a range has.
        if (AccessRules.Check(Auth, caller, kind, message, Keys) is { } rejection) return rejection.At(Revision);
        var isExcessive = TxnFields.Parse(message, out var txn) is null && RequestCost.IsExcessive(txn, Keys, Revision, QuotaBytes);
        return isExcessive ? Rejection.TooMuchWork.At(Revision) : null;
    }

    private CommandResult Range(ReadOnlyMemory<byte> request)
    {
        if (RangeFields.Read(request, out var fields) is { } rejection)
        {
            return rejection.At(Revision);
        }

        // Reject a read of the Akka.Persistence plugin that was sent to the wrong cluster of a sharded journal.
        if (JournalRoutingGuard.CheckRead(Keys, fields) is { } misrouted) return misrouted.At(Revision);
        if (fields.Revision > Revision)
        {
            return Rejection.FutureRevision.At(Revision);
        }

        var readRevision = fields.Revision <= 0 || fields.Revision == Revision ? IKeyReader.Newest : fields.Revision;
        if (readRevision < compacted.Watermark.For(fields.Interval) || Gaps.Contains(readRevision))
        {
            return Rejection.Compacted.At(Revision);
        }

        if (LockQueues?.Read(fields, Index) is { } page) return ToResult(page, fields.KeysOnly);

        // ReadMeter limits the work that a read may do on a shared thread. Exempt a single-key read, because the request size limit already
        // bounds the size of a value.
        if (fields.Interval.IsSingle && readRevision == IKeyReader.Newest) ReadMeter.RemoveLimit();
        var result = RangeResponseBuilder.Encode(Keys, fields, readRevision, responseLimitBytes, memory);

        // Check again, because a compaction during the read may have dropped versions.
        return readRevision < compacted.Watermark.For(fields.Interval) ? Rejection.Compacted.At(Revision)
            : result is { } response ? ToResult(response)
            : Rejection.ResponseTooLarge.At(Revision);
    }

    private CommandResult Txn(ReadOnlyMemory<byte> request)
    {
        if (TxnFields.Read(request, out var txn) is { } rejection)
        {
            return rejection.At(Revision);
        }

        if (!txn.IsReadOnly)
        {
            return Rejection.UnknownCommand.At(Revision);
        }

        if (TxnPath.Choose(txn, Keys, Revision, compacted.Watermark, Gaps, out var path) is { } pathRejection)
        {
            return pathRejection.At(Revision);
        }

        using var executor = new TxnExecutor(Keys, Revision, responseLimitBytes, memory);
        var response = executor.Execute(txn, path);

        // Check again, because a compaction during the read may have dropped versions.
        return path.ReadsBelow(compacted.Watermark) ? Rejection.Compacted.At(Revision)
            : response is not null ? ToResult(response.Encode(), copies: 2)
            : executor.Rejection!.At(Revision);
    }

    /// <summary>
    /// Serves an alarm request that changes nothing. A request that would change the alarms is not a query, and is rejected.
    /// </summary>
    private CommandResult ListAlarms(ReadOnlyMemory<byte> request) =>
        !ReferenceEquals(Alarms.Apply(request, isFromCluster: false, out var response, out var rejection), Alarms)
            ? Rejection.UnknownCommand.At(Revision)
            : rejection?.At(Revision) ?? Succeed(response);

    private CommandResult Hash(ReadOnlyMemory<byte> request, Action<long>? onHashed)
    {
        // HashKVRequest and CompactionRequest both have the revision in field 1, so they can share a parser.
        if (CompactionFields.Read(request, out var fields) is { } rejection)
        {
            return rejection.At(Revision);
        }

        var readRevision = fields.Revision <= 0 ? Revision : fields.Revision;
        if (readRevision > Revision)
        {
            return Rejection.FutureRevision.At(Revision);
        }

        while (compacted.Watermark is var oldest && readRevision >= oldest.Highest && !Gaps.Contains(readRevision))
        {
            var hash = ContentDigest.Compute(Keys, readRevision, new(oldest.Highest), onHashed);

            // Retry if a concurrent compaction may have dropped versions before they were hashed.
            if (compacted.Watermark == oldest || !Index.LosesCompactedVersions)
            {
                return Succeed(
                    new HashKVResponse { Hash = hash, CompactRevision = oldest.Highest, HashRevision = readRevision }.ToByteArray());
            }
        }

        return Rejection.Compacted.At(Revision);
    }

    private CommandResult GetLeaseKeys(ReadOnlyMemory<byte> request) =>
        LeaseFields.Read(request, out var fields) is { } rejection ? rejection.At(Revision)
        : Keys.Leases.Find(fields.Id) is { } lease ? ToResult(EncodeKeys(lease))
        : Rejection.NoSuchLease.At(Revision);

    private EncodedResponse EncodeKeys(Lease lease)
    {
        ReadMeter.Expect(lease.KeyCount);
        return LeaseResponses.TryEncodeKeys(Index.ListPossibleLeaseKeys(lease), lease.KeyCount, memory)
            ?? LeaseResponses.TryEncodeKeys(Index.GetLeaseKeys(lease).Select(version => version.Key), lease.KeyCount, memory)!.Value;
    }

    /// <summary>
    /// Converts a response to a result, or to an error if it did not fit into memory. A txn needs two copies, because its parts are built
    /// first.
    /// </summary>
    private CommandResult ToResult(EncodedResponse response, int copies = 1) =>
        response.IsWritten ? Succeed(response.Bytes) : Rejection.NoMemoryFor(response.SizeBytes, memory.MaxBytes / copies).At(Revision);

    private CommandResult ToResult(WaiterPage page, bool keysOnly)
    {
        var waiters = CollectionsMarshal.AsSpan(page.Waiters);
        return KeyValueResponseEncoder.Range(waiters, keysOnly, page.HasMore, page.Count, responseLimitBytes, memory) is { } response
            ? ToResult(response) with { Revision = page.Revision }
            : Rejection.ResponseTooLarge.At(Revision);
    }

    private CommandResult Succeed(ReadOnlyMemory<byte> payload) => new(0, null, Revision, payload);
}
