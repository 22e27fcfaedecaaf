using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;
using ActorQuorum.TestKit.Processes;
using ActorQuorum.TestKit.Programs;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Readers;

/// <summary>
/// A simulator workload that tests MVCC reads under compaction. It captures a node's current view (a point-in-time snapshot of the store)
/// and reads it after a delay: either as a range at a past revision, or key by key as etcd's <c>HashKV</c> does. The result must be
/// correct, unless the read reports that the data has been compacted.
/// </summary>
internal sealed class OldViewReader(SimulatedCluster cluster, SlowReads slowReads, CommittedChanges committed)
    : SimulatedAgent(cluster.Simulation), IWorkload
{
    private const string Guarantee = "OldViewsStayTrue";
    private const int MaxRevisionsBack = 30;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(400);

    /// <summary>The key range of the simulated clients. Other keys are excluded, because faults corrupt some of them in memory.</summary>
    private static readonly KeyInterval s_keys = new("k"u8.ToArray(), "l"u8.ToArray());

    public void Start() => After(slowReads.Random.Below(s_maxPause), () =>
    {
        var node = slowReads.Random.Pick(cluster.Nodes);
        if (node.IsRunning)
        {
            var view = node.Actors!.View.State.View;
            if (slowReads.Random.OneIn(3)) RunRead(node, () => BeginHash(node, view));
            else ReadLater(node, () => ReadRange(node, view));
        }

        Start();
    });

    public void Finish(double withinSeconds) => IsStopped = true;

    /// <summary>
    /// Hashes the versions of one key between the view's compaction revision (<c>Watermark</c>) and its current revision.
    /// </summary>
    private static byte[] Hash(KeyValueView view, byte[] key)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        new KeyHasher(hash.AppendData, view.Watermark, view.Revision)
            .AddAll(view.Keys.Versions(key).TakeWhile(version => version.HasKey(key)));
        return hash.GetHashAndReset();
    }

    private void ReadLater(SimulatedNode node, Action read) => slowReads.ContinueLater(node, () => RunRead(node, read));

    private void RunRead(SimulatedNode node, Action read)
    {
        try
        {
            if (!IsStopped) read();
        }
        catch (ValueUnavailableException failure)
        {
            slowReads.Check(node, failure);
        }
    }

    private void ReadRange(SimulatedNode node, KeyValueView view)
    {
        // Half of the reads use the view's own revision.
        var revision = Math.Max(1, view.Revision - (slowReads.Random.Below(2) * slowReads.Random.Below(MaxRevisionsBack)));
        var request = new RangeRequest
        {
            Key = ByteString.CopyFrom(s_keys.Start.Span), RangeEnd = ByteString.CopyFrom(s_keys.RangeEnd.Span), Revision = revision,
        };
        if (view.Query(Command.Encode(CommandKind.Range, request)) is not { IsSuccess: true } result) return;
        var pairs = RangeResponse.Parser.ParseFrom(result.Payload.Span).Kvs;
        var actual = string.Join(' ', pairs.Select(pair => $"{pair.Key.ToStringUtf8()}={pair.Value.ToStringUtf8()}"));
        var expected = string.Join(
            ' ',
            committed.All.TakeWhile(change => change.Revision <= revision).GroupBy(change => change.Key, (_, changes) => changes.Last())
                .Where(change => change.Value is not null && s_keys.Contains(Encoding.UTF8.GetBytes(change.Key)))
                .OrderBy(change => change.Key, StringComparer.Ordinal).Select(change => $"{change.Key}={change.Value}"));
        if (actual != expected)
        {
            throw new GuaranteeViolationException(Guarantee, FormattableString.Invariant(
                $"{node.Name} reads '{actual}' at revision {revision}, but the log gives '{expected}'"));
        }

        slowReads.Coverage.OldRanges++;
    }

    private void BeginHash(SimulatedNode node, KeyValueView view)
    {
        var expected = new Queue<(byte[] Key, byte[] Hash)>();
        foreach (var version in view.Keys.Scan(s_keys)) expected.Enqueue((version.Key, Hash(view, version.Key)));
        ReadLater(node, HashNext);

        void HashNext()
        {
            if (!expected.TryDequeue(out var next)) return;

            // A different hash is allowed after a compaction, because a real node then discards its hash and starts again.
            if (!Hash(view, next.Key).AsSpan().SequenceEqual(next.Hash) && !view.WasCompactedSince)
                throw new GuaranteeViolationException(Guarantee, $"the hash of a view of {node.Name} has changed without a compaction");
            if (!view.WasCompactedSince) slowReads.Coverage.OldHashes++;
            ReadLater(node, HashNext);
        }
    }
}
