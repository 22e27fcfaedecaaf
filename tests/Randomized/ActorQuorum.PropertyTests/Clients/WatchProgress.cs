using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using Grpc.Core;
using static ActorQuorum.Tests.Delays;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Speaks etcd's watch protocol to the real server, and asks for progress while watches catch up and writes arrive. Clients resume after
/// the reported revision, so a progress notification that overtakes an event would lose that event at the next reconnection.
/// </summary>
internal sealed class WatchProgress(Random random, QuorumStore store, CallInvoker server)
{
    private static readonly string[] s_keys = ["a", "b", "quiet"];

    private readonly List<(string Key, long Revision)> _writes = [];

    [PropertyTest("watch-progress", seeds: 2)]
    public static void A_progress_notification_never_overtakes_an_event(ulong seed)
    {
        var cluster = new SimulatedCluster(1, seed);
        cluster.RunUntilLeader();
        var entrance = new ClientRouter(cluster, ClientRouterKind.Direct);
        var program = cluster.StartProgram("watcher");
        program.Run(async context =>
        {
            using var channel = new SimulatedChannel(
                entrance, program.Link, () => program.Process, entrance.Options.Endpoints[0], tokens: null, getClusterFingerprint: () =>
                    null);
            var test = new WatchProgress(context.Random, context.Store, channel);
            for (var round = 0; round < 20; round++) await test.RunStreamAsync();
        });
    }

    /// <summary>Large values make the server send a watch's backlog in several batches.</summary>
    private async Task WriteAsync()
    {
        var key = random.Pick("a", "b");
        _writes.Add((key, await store.PutAsync(key, new string('v', random.Pick(1, 40_000)))));
    }

    private async Task RunStreamAsync()
    {
        for (var left = 5; left > 0; left--) await WriteAsync();
        using var call = server.AsyncDuplexStreamingCall(EtcdMethods.Watch, null, default);
        List<WatchResponse> responses = [];
        _ = Task.WhenAny(ReadAsync());
        List<WatchCreateRequest> watches = [];
        for (var step = 0; step < 8; step++)
        {
            if (step == 0 || random.OneIn(3))
            {
                var from = _writes[^1].Revision + 1 - random.Next(Math.Min(_writes.Count, 20));
                var key = ByteString.CopyFromUtf8(random.Pick(s_keys));
                watches.Add(new() { WatchId = watches.Count + 1, Key = key, StartRevision = from });
                await call.RequestStream.WriteAsync(new() { CreateRequest = watches[^1] });
            }

            var write = random.OneIn(2) ? WriteAsync() : Task.CompletedTask;
            if (random.OneIn(3)) await PassAsync(0.003 * random.NextDouble());
            await call.RequestStream.WriteAsync(new() { ProgressRequest = new() });
            await write;
        }

        await call.RequestStream.WriteAsync(new() { ProgressRequest = new() });
        await PassAsync(0.5);
        foreach (var watch in watches) CheckWatch(watch, responses);
        Check.Equal(_writes[^1].Revision, responses.FindLast(IsProgress)?.Header.Revision, "the last request for progress is answered");

        async Task ReadAsync()
        {
            while (await call.ResponseStream.MoveNext(default)) responses.Add(call.ResponseStream.Current);
        }
    }

    private static bool IsProgress(WatchResponse response) => response is { Created: false, Canceled: false, Events.Count: 0 };

    private void CheckWatch(WatchCreateRequest watch, List<WatchResponse> responses)
    {
        var expected = _writes.Where(write => write.Key == watch.Key.ToStringUtf8() && write.Revision >= watch.StartRevision)
            .Select(write => write.Revision).ToList();
        List<long> received = [];
        foreach (var response in responses.SkipWhile(response => response.WatchId != watch.WatchId))
        {
            if (response.WatchId == watch.WatchId) received.AddRange(response.Events.Select(change => change.Kv.ModRevision));
            if (!IsProgress(response)) continue;
            var progress = response.Header.Revision;
            Check.SameItems(expected.Where(revision => revision <= progress), received, (progress, watch));
        }

        Check.SameItems(expected, received, watch);
    }
}
