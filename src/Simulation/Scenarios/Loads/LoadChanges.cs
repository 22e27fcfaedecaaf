using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster.Invariants.Replication;

namespace ActorQuorum.Proofs.Loads;

/// <summary>A committed change to a key of the generated load. <paramref name="Value"/> is null for a deletion.</summary>
internal sealed record LoadChange(long Revision, string Key, string? Value)
{
    public override string ToString() => $"{(Value is null ? "the delete" : "the put")} of {Key[..LoadShape.MinKeyBytes]} at {Revision}";
}

/// <summary>
/// The events that watchers of the generated load must receive, ordered by revision and then by key. They are derived from the committed
/// Raft entries, so that they are independent of the MVCC history under test. This class replays the entries on its own store, but only to
/// learn which commands created a revision.
/// </summary>
internal sealed class LoadChanges(CommittedIsDurable committed)
{
    private readonly KeyValueStore _store = new();
    private readonly List<LoadChange> _all = [];
    private readonly SortedSet<string> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> _leases = [];
    private int _applied;

    public long CompactedRevision => _store.View.Compacted;

    /// <summary>Returns the changes from <paramref name="first"/> up to, but not including, <paramref name="end"/>.</summary>
    public IEnumerable<LoadChange> Between(long first, long end)
    {
        CatchUp();
        var start = _all.FindLastIndex(change => change.Revision < first) + 1;
        return _all.Skip(start).TakeWhile(change => change.Revision < end);
    }

    public void CatchUp()
    {
        for (; _applied < committed.Entries.Count; _applied++) Apply(committed.Entries[_applied].Entry);
    }

    private void Apply(Entry entry)
    {
        if (entry.Kind == EntryKind.FeatureLevel) _store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
        if (entry.Kind != EntryKind.Command) return;
        var revision = _store.Revision;
        var result = _store.Apply(entry.Index, entry.Payload);
        if (_store.Revision == revision || !Command.TryDecode(entry.Payload, out var kind, out var request)) return;
        if (kind == CommandKind.PutBatch)
        {
            PutAll(new(request), result, revision);
            return;
        }

        var start = _all.Count;
        Apply(kind, request);
        _all.Sort(start, _all.Count - start, Comparer<LoadChange>.Create((left, right) => string.CompareOrdinal(left.Key, right.Key)));
    }

    private void Apply(CommandKind kind, ReadOnlyMemory<byte> request)
    {
        switch (kind)
        {
            case CommandKind.Put:
                Put(PutRequest.Parser.ParseFrom(request.Span), _store.Revision);
                break;
            case CommandKind.DeleteRange:
                Delete(DeleteRangeRequest.Parser.ParseFrom(request.Span));
                break;
            case CommandKind.Txn:
                // A transaction with many operations has a marker before its protobuf message.
                ApplyTxn(request.Span.StartsWith(TxnFields.WidePrefix) ? request[TxnFields.WidePrefix.Length..] : request);
                break;
            case CommandKind.LeaseRevoke:
                EndLeases([LeaseRevokeRequest.Parser.ParseFrom(request.Span).ID]);
                break;
            case CommandKind.LeasesExpired when LeaseRequests.TryReadExpired(request, out var ids):
                EndLeases(ids);
                break;
        }
    }

    /// <summary>
    /// Applies only the top-level success branch, because generated transactions have no comparisons and their nested transactions write
    /// nothing.
    /// </summary>
    private void ApplyTxn(ReadOnlyMemory<byte> request)
    {
        foreach (var step in TxnRequest.Parser.ParseFrom(request.Span).Success)
        {
            if (step.RequestPut is { } put) Put(put, _store.Revision);
            if (step.RequestDeleteRange is { } delete) Delete(delete);
        }
    }

    /// <summary>Applies a batch of puts, skipping rejected and duplicate puts, which create no revision.</summary>
    private void PutAll(PutBatch batch, CommandResult result, long revision)
    {
        var results = new Queue<CommandResult>(PutResults.Decode(result, batch.Count()));
        foreach (var command in batch)
            if (results.Dequeue().Revision > revision && Command.TryDecode(command, out _, out var put))
                Put(PutRequest.Parser.ParseFrom(put.Span), ++revision);
    }

    private void Put(PutRequest put, long revision)
    {
        var key = put.Key.ToStringUtf8();
        if (!key.StartsWith(LoadKeys.Prefix, StringComparison.Ordinal)) return;
        _keys.Add(key);
        _leases[key] = put.Lease;
        _all.Add(new(revision, key, put.Value.ToStringUtf8()));
    }

    private void Delete(DeleteRangeRequest delete)
    {
        var first = delete.Key.ToStringUtf8();
        var end = delete.RangeEnd.IsEmpty ? first + '\0' : delete.RangeEnd.ToStringUtf8();
        Delete([.. _keys.GetViewBetween(first, end).Where(key => key != end)]);
    }

    private void EndLeases(List<long> ids) => Delete([.. _leases.Where(pair => ids.Contains(pair.Value)).Select(pair => pair.Key)]);

    private void Delete(List<string> keys)
    {
        foreach (var key in keys)
        {
            _keys.Remove(key);
            _leases.Remove(key);
            _all.Add(new(_store.Revision, key, Value: null));
        }
    }
}
