using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.Tests.Actors.Routing;

[Trait("Kind", "gate")]
public sealed class WriteNumberReplayTests
{
    [Theory, AllCombinations]
    public void After_a_restart_a_write_waits_up_to_a_second_for_the_replay_to_enable_write_numbers(
        [Values(FeatureLevel.WriteSessions - 1, FeatureLevel.WriteSessions)] int level, [Values(0.9, 1.0)] double waitedSeconds)
    {
        const int LevelIndex = 3;
        var log = Enumerable.Range(1, 5).Select(index => index == LevelIndex
            ? new Entry(index, 1, EntryKind.FeatureLevel, FeatureLevel.Encode(level))
            : new(index, 1, EntryKind.Command, StringCommands.Put("key", "value"))).ToList();
        using var storage = Restart(log);
        var node = TestReplica.Create(new RecordedPeers(), storage: storage);
        var pending = new PendingRequests(node);
        var session = new NodeWriteSession(node, pending);
        var allowsNumbers = level >= FeatureLevel.WriteSessions;
        for (var applied = 0; applied <= log.Count; applied++)
        {
            if (applied == LevelIndex) node.Store.RaiseLevel(applied, level);
            node.View.State = node.Store.Publish(applied, 1);
            var request = new Call(RequestKind.Command, StringCommands.Delete("key")).Request;
            pending.Add(request, TimeSpan.FromSeconds(applied));
            var waits = !session.TryAssignSequenceNumber(request, TimeSpan.FromSeconds(applied + waitedSeconds));
            waits.ShouldBe(allowsNumbers && applied < LevelIndex && waitedSeconds < 1);
            request.CanRetry.ShouldBe(allowsNumbers && applied >= LevelIndex);
        }
    }

    private static LiveStorage Restart(List<Entry> log)
    {
        var disk = new SimulatedDisk(1);
        var options = TestReplica.Options with { Storage = StorageKind.Disk, DataDirectory = "data" };
        var self = new MemberInfo(new(1), "n1", "n1:1", "n1:2");
        using (var first = Open())
        {
            first.Log.Write([new PersistRequest(0, HardState.Initial with { Term = 1 }, 0, [.. log], log.Count, 0, 1, [])]);
            first.Log.Close();
        }

        return Open();

        LiveStorage Open() => LiveStorage.Open(disk, options, new(1, self, [self]), () => 1, new());
    }
}
