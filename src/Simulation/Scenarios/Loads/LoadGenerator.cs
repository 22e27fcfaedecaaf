using ActorQuorum.Core;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Proofs.Loads;

/// <summary>
/// Generates the operations of one writer in a resource-pressure test. The sequence depends only on the <see cref="LoadShape"/> (the
/// workload's parameters), never on responses, so that a seed reproduces it.
/// </summary>
/// <param name="shape">The workload's parameters.</param>
/// <param name="writer">The writer's index in <see cref="LoadShape.Writers"/>.</param>
internal sealed class LoadGenerator(LoadShape shape, int writer)
{
    private const int LargeLeaseSeconds = 10;
    private const int SmallLeaseSeconds = 3;
    private const int MaxSingleDeletes = 64;
    private const int MaxNestedChain = 26;
    private const int NestedLevelBytes = 4;
    private const int PersistenceIds = 4;
    private const int MaxEventsPerAppend = 16;
    private const int EventOverheadBytes = 128;

    private readonly LoadKind _kind = shape.Writers[writer];
    private readonly LoadKeys _keys = new(shape, writer);
    private readonly SplitMix64 _random = new(shape.Seed ^ (0x6E4E_2A70 + (ulong)writer));

    /// <summary>The first of this writer's lease IDs.</summary>
    private readonly long _firstLease = (writer + 1L) << 32;

    private long _puts;

    /// <summary>Returns an endless sequence of operations. The caller must retry a rejected operation, or its keys are skipped.</summary>
    public IEnumerable<LoadOperation> Load() => _kind switch
    {
        LoadKind.Queue => UseQueue(),
        LoadKind.Churn => Churn(),
        LoadKind.LargeLease => Repeat(() => NextPuts(_firstLease)).Prepend(new LoadOperation.HoldLease(_firstLease, LargeLeaseSeconds)),
        LoadKind.SmallLeases => UseSmallLeases(),
        LoadKind.NestedTransactions => Repeat(NextNestedTransaction),
        LoadKind.Journal => UseJournal(),
        _ => Repeat(() => NextPuts(lease: 0)),
    };

    /// <summary>Returns idempotent operations that delete what <see cref="Load"/> has stored so far.</summary>
    public IEnumerable<LoadOperation> CleanUp() => _kind switch
    {
        LoadKind.LargeLease when shape.RevokesLeases => [new LoadOperation.Delete(new LeaseRevokeRequest { ID = _firstLease })],
        LoadKind.LargeLease => [new LoadOperation.AbandonLease(_firstLease)],
        LoadKind.Journal => Enumerable.Range(0, PersistenceIds).Select(id => new LoadOperation.DeleteEvents(GetPersistenceId(id), 0)),
        _ => DeleteGroups(first: shape.KeepsSomeKeys ? 1 : 0),
    };

    private static IEnumerable<LoadOperation> Repeat(Func<LoadOperation> next)
    {
        while (true) yield return next();
    }

    private static TxnRequest Nest(TxnRequest inner, int width) =>
        new() { Success = { Enumerable.Repeat(new RequestOp { RequestTxn = inner }, width) } };

    private long GetKeyNumber(long put) => _kind switch
    {
        LoadKind.HotKey => 0,
        LoadKind.Overwrite or LoadKind.NestedTransactions => put % shape.KeyCount,
        _ => put,
    };

    private PutRequest NextPut(long lease)
    {
        var value = new byte[shape.ValueBytes];
        LoadKeys.FillWithLetters(value, _random);
        var key = _keys.Get(GetKeyNumber(_puts));
        _puts++;
        return new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value), Lease = lease };
    }

    private LoadOperation.Write NextPuts(long lease)
    {
        // A transaction must not put a key twice.
        var count = _kind switch
        {
            LoadKind.HotKey => 1,
            LoadKind.Overwrite => Math.Min(shape.PutsPerRequest, shape.KeyCount),
            _ => shape.PutsPerRequest,
        };
        if (count == 1) return new(NextPut(lease));
        var txn = new TxnRequest();
        for (var i = 0; i < count; i++) txn.Success.Add(new RequestOp { RequestPut = NextPut(lease) });
        return new(txn);
    }

    /// <summary>
    /// Builds a transaction whose parsed form is many times larger than the request: three wide levels of nesting, with a chain of empty
    /// transactions at each leaf.
    /// </summary>
    private LoadOperation.Write NextNestedTransaction()
    {
        var put = NextPut(lease: 0);
        var availableBytes = shape.Scale.PayloadBytes - shape.KeyBytes - shape.ValueBytes;
        var chainLength = (int)_random.Below(MaxNestedChain);
        var txn = new TxnRequest();
        for (var level = 0; level < chainLength; level++) txn = Nest(txn, 1);

        // The limit on a transaction's operations applies to the sum of the widths along one nesting path. The chain and the put use part
        // of it, and the three wide levels share the rest.
        var maxWidth = (LoadShape.UsualTxnOperations - MaxNestedChain - 1) / 3;
        var width = Math.Min(maxWidth, (int)Math.Cbrt((double)availableBytes / (NestedLevelBytes * (chainLength + 3))));
        txn = Nest(Nest(Nest(txn, width), width), width);
        txn.Success.Add(new RequestOp { RequestPut = put });
        return new(txn);
    }

    private IEnumerable<LoadOperation> UseQueue()
    {
        long head = 0;
        while (true)
        {
            yield return NextPuts(lease: 0);
            var newHead = Math.Max(head, _puts - shape.KeyCount);

            // A range delete contains two keys, which must both fit into one request.
            var canFitTwoKeys = 2 * shape.KeyBytes < shape.Scale.PayloadBytes;
            if (shape.Deletes == DeleteStyle.Single || !canFitTwoKeys)
            {
                for (; head < newHead; head++) yield return Delete(new() { Key = _keys.Get(head) });
            }
            else if (head < newHead)
            {
                yield return Delete(new() { Key = _keys.Get(head), RangeEnd = _keys.Get(newHead) });
                head = newHead;
            }
        }
    }

    private IEnumerable<LoadOperation> Churn()
    {
        while (true)
        {
            var end = _puts + shape.KeyCount;
            while (_puts < end) yield return NextPuts(lease: 0);
            foreach (var delete in DeleteGroups(first: 0)) yield return delete;
        }
    }

    private IEnumerable<LoadOperation> UseSmallLeases()
    {
        for (var lease = _firstLease; ; lease++)
        {
            yield return new LoadOperation.Write(new LeaseGrantRequest { ID = lease, TTL = SmallLeaseSeconds });
            yield return NextPuts(lease);
        }
    }

    private IEnumerable<LoadOperation> UseJournal()
    {
        var eventBytes = Math.Min(shape.ValueBytes, shape.Scale.PayloadBytes / 2);
        var fittingEvents = shape.Scale.PayloadBytes / 2 / (eventBytes + EventOverheadBytes);
        var events = Math.Clamp(fittingEvents, 1, Math.Min(shape.PutsPerRequest, MaxEventsPerAppend));
        for (long appends = 1; ; appends++)
        {
            var id = GetPersistenceId((int)_random.Below(PersistenceIds));
            yield return new LoadOperation.AppendEvents(id, events, eventBytes);
            if (appends % shape.KeyCount == 0) yield return new LoadOperation.DeleteEvents(id, events);
        }
    }

    private string GetPersistenceId(int number) => $"writer-{writer}-{number}";

    /// <summary>
    /// Deletes the writer's keys, which are divided into 16 groups by prefix, from the group <paramref name="first"/> on.
    /// </summary>
    private IEnumerable<LoadOperation> DeleteGroups(int first)
    {
        if (shape.Deletes is DeleteStyle.Prefix or DeleteStyle.Transaction)
        {
            yield return Delete(_keys.DeleteGroups(first, LoadKeys.Groups - 1));
            yield break;
        }

        // With DeleteStyle.Single, only the last few keys are deleted one by one, because deleting a full store that way would take most of
        // the run. Range deletes then remove each group.
        var singles = shape.Deletes == DeleteStyle.Single ? Math.Min(_puts, MaxSingleDeletes) : 0;
        for (var put = _puts - singles; put < _puts; put++)
        {
            var number = GetKeyNumber(put);
            if (_keys.GetGroup(number) >= first) yield return Delete(new() { Key = _keys.Get(number) });
        }

        for (var group = first; group < LoadKeys.Groups; group++) yield return Delete(_keys.DeleteGroups(group, group));
    }

    private LoadOperation.Delete Delete(DeleteRangeRequest range) => shape.Deletes == DeleteStyle.Transaction
        ? new(new TxnRequest { Success = { new RequestOp { RequestDeleteRange = range } } })
        : new(range);
}
