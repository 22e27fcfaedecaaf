using ActorQuorum.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Calls;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace ActorQuorum.Tests.Models;

/// <summary>
/// Breaks the real client's watch stream between any two responses, while watches start in the past and writes continue. Each watch must
/// still get exactly its changes.
/// </summary>
/// <remarks>
/// A network fault seldom separates a watch's confirmation or a progress notification from the events that follow, although a client that
/// takes a wrong revision from such a response loses events only then.
/// </remarks>
public sealed class ResumedWatchTests
{
    private static readonly string[] s_keys = ["a", "b", "c"];

    private readonly List<(string Key, long Revision)> _writes = [];

    [Theory]
    [InlineData(1)]
    public void A_resumed_watch_neither_skips_nor_repeats_a_change(int seed)
    {
        var cluster = new SimulatedCluster(1, (ulong)seed);
        cluster.RunUntilLeader();
        var router = new ClientRouter(cluster, ClientRouterKind.Direct);
        var program = cluster.StartProgram("watcher");
        program.Run(
            async context =>
            {
                var faults = new StreamFaults(context);
                using var client = new QuorumClient(router.Options, (address, tokens, clusterHeader) => new FaultyChannel(
                    new SimulatedChannel(router, program.Link, () => program.Process, address, tokens, clusterHeader), faults));
                for (var round = 0; round < 20; round++) await RunRoundAsync(context, client.Store, faults);
            },
            withinSeconds: 1000);
    }

    private async Task RunRoundAsync(ProgramContext program, QuorumStore store, StreamFaults faults)
    {
        var random = program.Random;
        using var stop = new CancellationTokenSource();
        List<Watcher> watchers = [];
        faults.IsOn = true;
        for (var step = 0; step < 24; step++)
        {
            // A stream asks for progress only after two seconds, and an unwatched key raises the revision without an event.
            var key = random.OneIn(3) ? random.Pick(s_keys) : "unwatched";
            _writes.Add((key, await store.PutAsync(key, "")));
            var from = random.Pick(_writes[^Math.Min(_writes.Count, 20)..]).Revision;
            if (step == 0 || random.OneIn(2)) watchers.Add(new(store, random.Pick(s_keys), from, stop.Token));
            await Task.Delay(TimeSpan.FromSeconds(random.NextDouble() / 2), program.Time);
        }

        faults.IsOn = false;
        await Task.Delay(TimeSpan.FromSeconds(3), program.Time);
        foreach (var watcher in watchers)
        {
            var expected = _writes.Where(write => write.Key == watcher.Key && write.Revision >= watcher.From)
                .Select(write => write.Revision);
            watcher.Reading.Exception.ShouldBeNull();
            watcher.Revisions.ShouldBe(expected, $"the watch of '{watcher.Key}' from revision {watcher.From} skips or repeats a change");
        }

        stop.Cancel();
        await Task.WhenAll(watchers.Select(watcher => watcher.Reading))
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
    }

    private sealed class Watcher
    {
        public Watcher(QuorumStore store, string key, long from, CancellationToken stop)
        {
            Key = key;
            From = from;
            Reading = ReadAsync(store, stop);
        }

        public string Key { get; }

        public long From { get; }

        public Task Reading { get; }

        public List<long> Revisions { get; } = [];

        private async Task ReadAsync(QuorumStore store, CancellationToken stop)
        {
            await foreach (var changes in store.WatchAsync(StoreRange.Of(Key), From, stop)) Revisions.Add(changes.Revision);
        }
    }

    /// <summary>Delays the responses of watch streams, and sometimes breaks a stream instead of delivering its next response.</summary>
    private sealed class StreamFaults(ProgramContext program) : Interceptor
    {
        public bool IsOn { get; set; }

        public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
            ClientInterceptorContext<TRequest, TResponse> context, AsyncDuplexStreamingCallContinuation<TRequest, TResponse> continuation)
        {
            var call = continuation(context);
            return context.Method.FullName != EtcdMethods.Watch.FullName
                ? call
                : new(call.RequestStream, new Responses<TResponse>(call.ResponseStream, this, program.Random.Pick(3, 10, 40)),
                    call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
        }

        private async Task InjectAsync(int responsesPerBreak)
        {
            if (!IsOn) return;
            if (program.Random.OneIn(3)) await Task.Delay(TimeSpan.FromSeconds(program.Random.NextDouble() / 3), program.Time).AnyContext();
            if (program.Random.OneIn(responsesPerBreak))
                throw new RpcException(new(StatusCode.Unavailable, "", new IOException("the connection broke")));
        }

        private sealed class Responses<T>(IAsyncStreamReader<T> responses, StreamFaults faults, int responsesPerBreak)
            : IAsyncStreamReader<T>
        {
            public T Current => responses.Current;

            public async Task<bool> MoveNext(CancellationToken cancellationToken)
            {
                var hasNext = await responses.MoveNext(cancellationToken).AnyContext();
                await faults.InjectAsync(responsesPerBreak).AnyContext();
                return hasNext;
            }
        }
    }

    private sealed class FaultyChannel(SimulatedChannel channel, StreamFaults faults) : IChannel
    {
        public CallInvoker Calls { get; } = channel.Intercept(faults);

        public bool HasEverConnected => channel.HasEverConnected;

        public bool IsOpening => channel.IsOpening;

        public long ReceivedBytes => channel.ReceivedBytes;

        public void Reconnect() => channel.Reconnect();

        public void CallWithoutPool(UrgentCall call) => channel.CallWithoutPool(call);

        public void Dispose() => channel.Dispose();
    }
}
