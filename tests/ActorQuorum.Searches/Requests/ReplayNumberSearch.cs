using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Actors;
using ActorQuorum.Tests.Replicas;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Requests;

/// <summary>After a restart, a write waits for its number only if the replay is about to allow numbers, and at most a second.</summary>
internal static class ReplayNumberSearch
{
    [SearchKind("replaynumbers", seeds: 24)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        var (levelIndex, level) = (random.Next(1, 20), FeatureLevel.WriteSessions + random.Next(-1, 2));
        var log = Enumerable.Range(1, 20).Select(index => index == levelIndex
            ? new Entry(index, 1, EntryKind.FeatureLevel, FeatureLevel.Encode(level))
            : new(index, 1, EntryKind.Command, StoredText.Put("key", "value"))).ToList();
        using var storage = Restart(log);
        var node = TestReplica.Create(new RecordedPeers(), storage: storage);
        var pending = new PendingRequests(node);
        var session = new OwnSession(node, pending);
        var allowsNumbers = level >= FeatureLevel.WriteSessions;
        for (var applied = 0; applied <= log.Count; applied++)
        {
            if (applied == levelIndex) node.Store.RaiseLevel(applied, level);
            node.View.State = node.Store.Publish(applied, 1);
            var request = new Call(RequestKind.Command, StoredText.Delete("key")).Request;
            var waitedSeconds = random.Pick(0, 0.9, 1, 3);
            pending.Add(request, TimeSpan.FromSeconds(applied));
            var waits = !session.TryNumber(request, TimeSpan.FromSeconds(applied + waitedSeconds));
            Assert.Equal(allowsNumbers && applied < levelIndex && waitedSeconds < 1, waits);
            Assert.Equal(allowsNumbers && applied >= levelIndex, request.CanRepeat);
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
