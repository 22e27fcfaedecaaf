using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.PropertyTests.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.StateSnapshots;

/// <summary>
/// Writes snapshots while commands continue. Each snapshot must have the state of its start, and must keep all files that it needs.
/// </summary>
internal sealed class SnapshotIsolationProperties(Random random)
{
    [PropertyTest("snapshot-isolation", seeds: 2)]
    public static void A_snapshot_has_the_state_of_its_start(ulong seed)
    {
        var test = new SnapshotIsolationProperties(new((int)seed));
        test.CaptureInSteps();
        test.ListFiles();
        test.CaptureOnFullDisk();
    }

    private void CaptureInSteps()
    {
        var store = new KeyValueStore().Load(Enumerable.Range(1, 100).Select(id => LeaseRequests.Grant(id, 60)));
        var index = 1;
        for (var round = 0; round < 4; round++)
        {
            for (var left = random.Next(100); left > 0; left--) Write();
            var digest = ContentDigest.Compute(store.View);
            var stream = new StateStream();
            var budgetBytes = random.Pick(20, 200);
            using (var capture = store.Files.Capture())
            {
                for (var hasMore = true; hasMore;)
                {
                    Write();
                    if (random.OneIn(5)) store.Load(StringCommands.Compact(store.Revision));
                    var before = stream.WrittenBytes;
                    hasMore = capture.WriteNext(stream, budgetBytes);
                    (stream.WrittenBytes - before).ShouldBeLessThan(budgetBytes + 50);
                }
            }

            ContentDigest.Compute(StoreHelpers.Restore(stream).View).ShouldBe(digest);

            // A busy store has no idle moments, so the commands themselves must free what the snapshot has kept.
            for (var i = 0; i < 50; i++) Write();
            store.Compactions.IsFreeing.ShouldBeFalse();
        }

        void Write()
        {
            index++;
            var put = StringCommands.Put(ValueFixture.Key(random.Next(30)), $"{index}", random.Next(3));
            store.Apply(index, WriteEnvelope.AddNumber(put.Span, new(1, index, Math.Max(0, index - 20), 0))).Error.ShouldBeNull();
        }
    }

    private void ListFiles()
    {
        var node = IndexFixture.Create();
        node.Fill(keys: 8, valueBytes: 200);
        for (var round = 0; round < 25; round++)
        {
            node.Put(ValueFixture.Key(random.Next(8)), ValueFixture.Text($"{round}", 200));
            node.Flush();
            var digest = node.Digest;
            for (var left = random.Next(3); left > 0; left--) Heal(node, node.Find(ValueFixture.Key(random.Next(3))));
            if (random.OneIn(4)) node.Merge();
            CheckUnusedFile(node);
            node.Apply(LeaseRequests.Revoke(1));
            node.Flush();
            if (random.OneIn(2)) node.Restart();
            if (random.OneIn(2)) node.Flush();
            node.Digest.ShouldBe(digest);
        }
    }

    private static long AddFile(ValueFixture node, ReadOnlySpan<byte> value)
    {
        var copier = new ValueCopier(node.Values, _ => { });
        var location = copier.Add(value).Location;
        copier.Complete();
        copier.Release();
        return location;
    }

    private static void Heal(ValueFixture node, KeyVersion version)
    {
        var files = node.Values.Files;
        var damaged = files.Repaired.Resolve(version.Reference!.Value.Location);
        files.Repaired.Add(damaged, AddFile(node, version.Value.Span));
        node.Disk.FlipBit(files.GetPath(ValueFiles.GetNumber(damaged)), (uint)damaged);
    }

    /// <summary>A file that the list lacks is garbage, unless a received snapshot has taken it over in the meantime.</summary>
    private void CheckUnusedFile(ValueFixture node)
    {
        var file = node.Values.Files.Find(ValueFiles.GetNumber(AddFile(node, [1])))!;
        using var capture = node.Store.Files.CaptureOwn();
        var sink = new ReferenceWriter(new StateStream());
        capture.WriteNext(sink, int.MaxValue).ShouldBeFalse();
        var isTaken = random.OneIn(2);
        var receiver = new ValueCopier(node.Values, _ => { });
        if (isTaken) receiver.Share(file);
        receiver.Release();
        capture.OnCommitted(sink.References);
        file.State.ShouldBe(isTaken ? ValueFileState.Sealed : ValueFileState.Retired);
    }

    /// <summary>A snapshot needs room only for its changes or for the remaining keys, whichever is less.</summary>
    private void CaptureOnFullDisk()
    {
        for (var round = 0; round < 6; round++)
        {
            var node = IndexFixture.Create();
            var keys = Enumerable.Range(0, 200).Select(_ => random.GetHexString(200)).ToList();
            foreach (var key in keys) node.Put(key, "");
            node.Flush();
            var files = node.Values.Files.Indexes.ToList();
            var deletesMost = random.OneIn(2);
            foreach (var key in keys.Take(deletesMost ? 197 : 3)) node.Apply(StringCommands.Delete(key));
            node.Put("last", "");
            node.Compact();
            node.Store.Files.SealIndex();
            node.Measure();
            var digest = node.Digest;
            var isFull = !random.OneIn(3);
            if (isFull) node.Disk.CapacityBytes = node.Disk.UsedBytes + 40_000;
            node.Flush();
            if (!isFull || !deletesMost) files.Except(node.Values.Files.Indexes).ShouldBeEmpty();
            node.Restart();
            node.Digest.ShouldBe(digest);
        }
    }
}
