using ActorQuorum.Etcd;
using Google.Protobuf;
using static ActorQuorum.Etcd.RangeRequest.Types;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>
/// etcd's sort is unstable for more than 12 keys, so keys that tie can appear in any order. This class compares each group of tied
/// keys as a set. If the limit truncates a group, it compares only the sort value.
/// </summary>
internal static class TieOrder
{
    private const int StableUpTo = 12;

    /// <summary>Returns etcd's response with tied keys rearranged into our node's order.</summary>
    public static IMessage? Align(IMessage? ours, IMessage? theirs, IMessage request)
    {
        switch (ours, theirs, request)
        {
            case (RangeResponse our, RangeResponse etcd, RangeRequest range):
                return Align(our, etcd, range);
            case (TxnResponse our, TxnResponse etcd, TxnRequest txn):
                var operations = etcd.Succeeded ? txn.Success : txn.Failure;
                for (var i = 0; i < Math.Min(our.Responses.Count, etcd.Responses.Count); i++)
                {
                    if (operations[i].RequestRange is { } nestedRange)
                        etcd.Responses[i].ResponseRange =
                            Align(our.Responses[i].ResponseRange, etcd.Responses[i].ResponseRange, nestedRange);
                    else if (operations[i].RequestTxn is { } nestedTxn)
                        Align(our.Responses[i].ResponseTxn, etcd.Responses[i].ResponseTxn, nestedTxn);
                }

                return etcd;
            default:
                return theirs;
        }
    }

    private static RangeResponse Align(RangeResponse ours, RangeResponse theirs, RangeRequest range)
    {
        if (range.SortTarget == SortTarget.Key || theirs.Count <= StableUpTo || ours?.Kvs.Count != theirs.Kvs.Count)
            return theirs;
        var aligned = theirs.Clone();
        for (var from = 0; from < theirs.Kvs.Count;)
        {
            var rank = Rank(theirs.Kvs[from], range);
            var keys = theirs.Kvs.Skip(from).TakeWhile(kv => Rank(kv, range).Equals(rank)).ToArray();
            var ourKeys = ours.Kvs.Skip(from).Take(keys.Length).ToArray();
            var isTruncated = theirs.More && from + keys.Length == theirs.Kvs.Count;
            var isSame = isTruncated
                ? ourKeys.All(kv => Rank(kv, range).Equals(rank))
                : keys.ToHashSet().SetEquals(ourKeys);
            for (var i = 0; isSame && i < keys.Length; i++)
                aligned.Kvs[from + i] = ourKeys[i];
            from += keys.Length;
        }

        return aligned;
    }

    // With keys_only, all values are empty and therefore equal.
    private static object Rank(KeyValue kv, RangeRequest range) => range.SortTarget switch
    {
        SortTarget.Version => kv.Version,
        SortTarget.Create => kv.CreateRevision,
        SortTarget.Mod => kv.ModRevision,
        _ => kv.Value,
    };
}
