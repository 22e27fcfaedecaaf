using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.KeyValues.Etcd;
using ActorQuorum.Server.Tests;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures the memory of a node under attack, and the latency of another client, before and during each attack.</summary>
internal static class AttackBenchmark
{
    private const int StalledRanges = 8192;
    private const int StalledConnections = 4;
    private const int SilentConnections = 10_000;
    private const int TransactionConnections = 2;

    // The limit for each connection. It includes calls whose answers the client has not read.
    private const int MaxOpenCalls = 800;
    private const int ValueBytes = 1_500_000;
    private static readonly TimeSpan s_duration = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_maxTransactions = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);
    private static readonly ByteString s_large = ByteString.CopyFromUtf8("large");

    public static async Task RunAsync(int transactions)
    {
        using var cluster = new QuorumProcesses();
        await cluster.StartAsync();
        var leader = await cluster.FindLeaderAsync();
        var (address, process) = (cluster.Endpoints[leader], cluster.Processes[leader]!);
        using (var endpoint = new Endpoint(address))
        {
            var put = new PutRequest { Key = s_large, Value = ByteString.CopyFrom(new byte[ValueBytes]) };
            await endpoint.CallAsync((node, options) => node.KV.PutAsync(put, options), s_timeout);
        }

        await MeasureAsync("no attack", address, process, _ => Task.Delay(s_duration, CancellationToken.None));
        await MeasureAsync($"{StalledRanges} ranges of {ValueBytes / 1e6} MB that nobody reads", address, process, stop => Task.WhenAll(Enumerable.Range(0, StalledConnections).Select(_ => StallAsync(address, stop))));
        await MeasureAsync($"{SilentConnections} connections that say nothing", address, process, stop => StaySilentAsync(address, stop));
        var sent = 0;
        await MeasureAsync(
            $"{transactions} small transactions with answers of {ValueBytes / 1e6} MB that nobody reads", address, process,
            async stop => sent = (await Task.WhenAll(Enumerable.Range(0, TransactionConnections).Select(_ => TransactAsync(address, transactions / TransactionConnections, stop)))).Sum(),
            s_maxTransactions);
        Report.Line($"{sent} transactions were sent");
    }

    private static async Task MeasureAsync(string what, string address, ChildProcess node, Func<CancellationToken, Task> attack, TimeSpan? longest = null)
    {
        using var stop = new CancellationTokenSource(longest ?? s_duration);
        var honest = new OtherClient(address, node);
        var attacking = attack(stop.Token);
        await honest.WorkAsync(attacking);
        Report.Line($"{what}: node at most {honest.PeakBytes / 1e6:0} MB; {honest.Puts.Count} puts p50 {Report.Median(honest.Puts):0.0} ms, p99 {Report.Percentile(honest.Puts, 0.99):0.0} ms; with a new connection p50 {Report.Median(honest.NewConnections):0.0} ms, p99 {Report.Percentile(honest.NewConnections, 0.99):0.0} ms; {honest.Failures} failures");
    }

    /// <summary>Asks for a large value again and again, and reads no answer. Connects again when the node has closed the connection.</summary>
    private static async Task StallAsync(string address, CancellationToken stop)
    {
        var range = WireFrame(new RangeRequest { Key = s_large });
        while (!stop.IsCancellationRequested)
        {
            using var client = await StalledClient.ConnectAsync(address);
            try
            {
                for (var i = 0; i < StalledRanges / StalledConnections; i++) await client.CallAsync("/etcdserverpb.KV/Range", range);
                await client.Closed.WaitAsync(stop);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The node has closed the connection, or the attack ends.
            }
        }
    }

    private static async Task StaySilentAsync(string address, CancellationToken stop)
    {
        var connections = new Queue<Socket>();
        try
        {
            while (!stop.IsCancellationRequested)
            {
                if (connections.Count == SilentConnections) connections.Dequeue().Dispose();
                var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
                connections.Enqueue(socket);
                await socket.ConnectAsync(IPEndPoint.Parse(address), stop);
            }
        }
        catch (OperationCanceledException)
        {
            // The attack ends.
        }
        finally
        {
            foreach (var socket in connections) socket.Dispose();
        }
    }

    /// <summary>Sends transactions, and reads no answer. Returns how many were sent before the time was over.</summary>
    private static async Task<int> TransactAsync(string address, int count, CancellationToken stop)
    {
        var txn = new TxnRequest();
        txn.Success.Add(new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8("small") } });
        txn.Success.Add(new RequestOp { RequestRange = new() { Key = s_large } });
        var request = WireFrame(txn);
        var sent = 0;
        while (sent < count && !stop.IsCancellationRequested)
        {
            using var client = await StalledClient.ConnectAsync(address);
            try
            {
                for (var calls = 0; sent < count && !client.Closed.IsCompleted; calls++, sent++)
                {
                    while (calls - client.Refused - client.Reset >= MaxOpenCalls && !client.Closed.IsCompleted) await Task.Delay(1, stop);
                    await client.CallAsync("/etcdserverpb.KV/Txn", request).WaitAsync(stop);
                }
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                // The node has closed the connection, or the attack ends.
            }
        }

        return sent;
    }

    private static byte[] WireFrame(IMessage message)
    {
        var frame = new byte[5 + message.CalculateSize()];
        System.Buffers.Binary.BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.CalculateSize());
        message.WriteTo(frame.AsSpan(5));
        return frame;
    }

    /// <summary>A client that puts small keys, and connects again now and then.</summary>
    private sealed class OtherClient(string address, ChildProcess node)
    {
        private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(10);
        private const int PutsPerConnection = 20;

        public List<double> Puts { get; } = [];

        public List<double> NewConnections { get; } = [];

        public int Failures { get; private set; }

        public long PeakBytes { get; private set; }

        public async Task WorkAsync(Task attack)
        {
            using var timer = new PeriodicTimer(s_pause);
            using var kept = new Endpoint(address);
            for (var i = 0; !attack.IsCompleted; i++)
            {
                PeakBytes = Math.Max(PeakBytes, node.MemoryBytes);
                await PutAsync(kept, Puts);
                if (i % PutsPerConnection == 0)
                {
                    using var newcomer = new Endpoint(address);
                    await PutAsync(newcomer, NewConnections);
                }

                await timer.WaitForNextTickAsync();
            }

            await attack;
        }

        private async Task PutAsync(Endpoint endpoint, List<double> latencies)
        {
            var began = Stopwatch.GetTimestamp();
            try
            {
                await ThreeProcesses.PutAsync(endpoint, "honest", s_timeout);
            }
            catch (CallFailedException)
            {
                Failures++;
            }

            latencies.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }
    }
}
