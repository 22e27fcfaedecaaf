using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>A follower that gets only the newer versions, whenever the leader allows that, must end with the leader's state.</summary>
internal static class IncrementalTransferProperties
{
    [PropertyTest("snapshot-incremental-transfer", seeds: 30)]
    public static void An_incremental_transfer_gives_the_state_of_the_leader(ulong seed)
    {
        var random = new Random((int)seed);
        var level = random.Next(FeatureLevel.Previous, FeatureLevel.Current + 1);
        var leader = new IndexDisk(random, level);
        var follower = new IndexDisk(random, level);
        var work = new Workload(random, leader.Node, hasHugeKeys: seed % 10 == 0);
        List<(long Index, long Revision)> received = [(0, 0)];
        for (var round = 0; round < 10; round++)
        {
            for (var left = random.Next(4); left > 0; left--) work.Write();
            if (random.OneIn(2)) work.Compact();
            if (round == 8) work.Erase();
            leader.Merge();
            var snapshot = leader.Flush();
            var list = (SSTableManifest)snapshot.References!.Keys!;
            list.CanSendIncrementally(list.AgreedIndex - 1, work.Model.Revision).ShouldBeFalse();
            list.CanSendIncrementally(leader.Node.Index, work.Model.Revision + 1).ShouldBeFalse();
            (list with { AgreedIndex = 0 }).CanSendIncrementally(leader.Node.Index, work.Model.Revision).ShouldBeFalse();

            // The leader may know only an earlier snapshot of the follower.
            var known = random.OneIn(4) ? random.Pick(received) : received[^1];
            var continues = list.CanSendIncrementally(known.Index, known.Revision);
            if (known.Index > 0 && known.Revision >= work.Horizon.Highest) continues.ShouldBeTrue();
            using var file = (ExpandedSnapshot)leader.Node.Snapshots.Open(snapshot);
            file.Since = continues ? known.Revision : 0;
            using var reader = new SnapshotReader(file, "transfer", withHash: true);
            follower.Merge();
            follower.Node.Import(reader);
            reader.Finish();
            received.Add((leader.Node.Index, work.Model.Revision));

            // A step from before the transfer may end now.
            follower.Merge();
            follower.CheckNothingLeaks();
            if (random.OneIn(3)) follower.Restart();
            follower.Index.Sizes.ShouldBe(leader.Node.Measure());
            follower.Node.Digest.ShouldBe(leader.Node.Digest);
            work.Check(follower.Node);
        }
    }
}
