using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures the time from a put until 1,000 watches of its key have received the event, with 200 puts per second.</summary>
internal static class WatchBenchmark
{
    private const int Streams = 10;
    private const int WatchesPerStream = 100;
    private const int PutsPerSecond = 200;
    private const string Key = "watched";
    private static readonly TimeSpan s_warmup = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan s_duration = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

    public static async Task RunAsync(int rounds)
    {
        Report.Line(
            $"{Streams * WatchesPerStream} watches of one key on {Streams} streams over three nodes, ",
            $"{PutsPerSecond} puts/s for {s_duration.TotalSeconds} s after {s_warmup.TotalSeconds} s");
        for (var round = 0; round < rounds; round++)
            foreach (var cluster in (ThreeProcesses[])[new EtcdProcesses(), new QuorumProcesses()])
                await MeasureAsync(cluster);
    }

    private static async Task MeasureAsync(ThreeProcesses cluster)
    {
        using var owned = cluster;
        await cluster.StartAsync();
        using var writer = new Endpoint(cluster.Endpoints[await cluster.FindLeaderAsync()]);
        using var stop = new CancellationTokenSource();
        var events = new Events();
        Task[] readers = [.. Enumerable.Range(0, Streams).Select(i => WatchAsync(cluster.Endpoints[i % 3], events, stop.Token))];
        while (events.Created < Streams * WatchesPerStream) await Task.Delay(50);

        await PutAsync(writer, s_warmup);
        await events.CompleteAsync(0, s_timeout);
        events.Clear();
        TimeSpan[] before = [.. cluster.Processes.Select(process => process!.ProcessorTime)];
        var clock = Stopwatch.StartNew();
        var puts = await PutAsync(writer, s_duration);
        var elapsed = clock.Elapsed;
        var share = cluster.Processes.Select((process, i) => (process!.ProcessorTime - before[i]) / elapsed * 100).Sum();
        var expected = puts * Streams * WatchesPerStream;
        await events.CompleteAsync(expected, s_timeout);
        Report.Line(
            $"{cluster.Name}: {puts / elapsed.TotalSeconds:0} puts/s, {events.Count} of {expected} events, ",
            $"p50 {events.Percentile(0.5):0.0} ms, p99 {events.Percentile(0.99):0.0} ms, {share:0} % of a core");
        await stop.CancelAsync();
        await Task.WhenAll(readers);
    }

    /// <summary>Sends puts at a fixed rate. Each value is the scheduled time of its put.</summary>
    private static async Task<long> PutAsync(Endpoint endpoint, TimeSpan duration)
    {
        var (startedAt, puts) = (Stopwatch.GetTimestamp(), new List<Task>());
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        while (Stopwatch.GetElapsedTime(startedAt) < duration)
        {
            while (puts.Count < Stopwatch.GetElapsedTime(startedAt).TotalSeconds * PutsPerSecond)
            {
                var value = new byte[sizeof(long)];
                BinaryPrimitives.WriteInt64BigEndian(value, startedAt + (puts.Count * Stopwatch.Frequency / PutsPerSecond));
                var request = new PutRequest { Key = ByteString.CopyFromUtf8(Key), Value = UnsafeByteOperations.UnsafeWrap(value) };
                puts.Add(endpoint.KV.PutAsync(request).ResponseAsync);
            }

            await timer.WaitForNextTickAsync();
        }

        await Task.WhenAll(puts);
        return puts.Count;
    }

    private static async Task WatchAsync(string address, Events events, CancellationToken stop)
    {
        using var channel = GrpcChannel.ForAddress("http://" + address);
        var method = new Method<WatchRequest, Events>(
            MethodType.DuplexStreaming, "etcdserverpb.Watch", "Watch",
            Marshallers.Create<WatchRequest>(request => request.ToByteArray(), WatchRequest.Parser.ParseFrom),
            new((_, _) => throw new NotSupportedException(), context => events.Read(context.PayloadAsReadOnlySequence())));
        using var call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(method, null, new(cancellationToken: stop));
        try
        {
            for (var i = 0; i < WatchesPerStream; i++)
                await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8(Key) } }, stop);
            while (await call.ResponseStream.MoveNext(stop))
            {
            }
        }
        catch (Exception e) when (stop.IsCancellationRequested && e is OperationCanceledException or RpcException)
        {
        }
    }

    /// <summary>
    /// Counts events and their delays. It scans the raw bytes to save CPU time, which the client shares with the nodes.
    /// </summary>
    private sealed class Events
    {
        private const int BucketsPerMillisecond = 10;
        private const uint CreatedTag = 3 << 3;
        private const uint EventsTag = (11 << 3) | 2;
        private readonly long[] _delays = new long[60_000 * BucketsPerMillisecond];
        private long _count;
        private long _created;

        public long Created => Volatile.Read(ref _created);

        public long Count => Volatile.Read(ref _count);

        public void Clear()
        {
            Array.Clear(_delays);
            _count = 0;
        }

        public Events Read(ReadOnlySequence<byte> message)
        {
            var now = Stopwatch.GetTimestamp();
            var bytes = message.IsSingleSegment ? message.FirstSpan : message.ToArray();
            for (var at = 0; at < bytes.Length;)
            {
                var tag = Varint(bytes, ref at);
                var number = (int)Varint(bytes, ref at);
                if (tag == CreatedTag) Interlocked.Increment(ref _created);
                if ((tag & 7) == 0) continue;
                at += number;
                if (tag != EventsTag) continue;

                // The value is the last field of an event.
                var due = BinaryPrimitives.ReadInt64BigEndian(bytes[(at - sizeof(long))..]);
                var bucket = (int)((now - due) * 1000 * BucketsPerMillisecond / Stopwatch.Frequency);
                Interlocked.Increment(ref _delays[Math.Clamp(bucket, 0, _delays.Length - 1)]);
                Interlocked.Increment(ref _count);
            }

            return this;
        }

        /// <summary>Waits until all events have arrived, or no more arrive.</summary>
        public async Task CompleteAsync(long expected, TimeSpan timeout)
        {
            var (clock, last) = (Stopwatch.StartNew(), -1L);
            while (clock.Elapsed < timeout && (expected == 0 ? Count != last : Count < expected))
            {
                last = Count;
                await Task.Delay(500);
            }
        }

        public double Percentile(double share)
        {
            var remaining = (long)Math.Ceiling(Count * share);
            for (var bucket = 0; bucket < _delays.Length; bucket++)
                if ((remaining -= _delays[bucket]) <= 0)
                    return (double)bucket / BucketsPerMillisecond;
            return double.NaN;
        }

        private static ulong Varint(ReadOnlySpan<byte> bytes, ref int at)
        {
            for (var (value, shift) = (0UL, 0); ; shift += 7)
            {
                value |= (bytes[at] & 0x7FUL) << shift;
                if (bytes[at++] < 0x80) return value;
            }
        }
    }
}
