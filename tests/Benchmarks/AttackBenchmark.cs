using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Benchmarks;

/// <summary>Measures a node's memory use and a well-behaved client's latency, before and during each attack.</summary>
internal static class AttackBenchmark
{
    private const int StalledRanges = 8192;
    private const int StalledConnections = 4;
    private const int SilentConnections = 10_000;
    private const int TransactionConnections = 2;
    private const int SortedKeys = 100_000;
    private const int SortingReaders = 256;
    private const int SortingWriters = 32;
    private const int PutsPerTransaction = 100;

    // The server's limit on open calls per connection. A call stays open until the client has read the response.
    private const int MaxOpenCalls = 800;
    private const int ValueBytes = 1_500_000;
    private static readonly TimeSpan s_duration = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan s_transactionTimeLimit = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);
    private static readonly ByteString s_large = ByteString.CopyFromUtf8("large");

    public static async Task RunAsync(int transactions, bool attacksFollower = false)
    {
        using var cluster = new QuorumProcesses();
        await cluster.StartAsync();
        var address = cluster.Endpoints[0];
        using (var endpoint = new Endpoint(address))
        {
            var put = new PutRequest { Key = s_large, Value = ByteString.CopyFrom(new byte[ValueBytes]) };
            await endpoint.CallAsync((node, options) => node.KV.PutAsync(put, options), s_timeout);
        }

        await MeasureAsync("no attack", s_duration, _ => Task.Delay(s_duration, CancellationToken.None));
        await MeasureAsync(
            $"{StalledRanges} unread ranges of {ValueBytes / 1e6} MB", s_duration,
            stop => Task.WhenAll(Enumerable.Range(0, StalledConnections).Select(_ => StallAsync(address, stop))));
        await MeasureAsync($"{SilentConnections} silent connections", s_duration, stop => StaySilentAsync(address, stop));
        await MeasureAsync($"small transactions with unread answers of {ValueBytes / 1e6} MB", s_transactionTimeLimit, async stop =>
        {
            var clock = Stopwatch.StartNew();
            var sent = await Task.WhenAll(Enumerable.Range(0, TransactionConnections)
                .Select(_ => TransactAsync(address, transactions / TransactionConnections, stop)));
            Report.Line($"sent {sent.Sum()} of {transactions} transactions in {clock.Elapsed.TotalSeconds:0} s");
        });
        await FillAsync(address);
        await MeasureAsync(
            $"{SortingReaders} readers that sort {SortedKeys} keys", s_duration, stop => SortAsync(address, writes: false, stop));
        await MeasureAsync(
            $"{SortingWriters} writers that sort {SortedKeys} keys", s_duration, stop => SortAsync(address, writes: true, stop));

        async Task MeasureAsync(string title, TimeSpan timeLimit, Func<CancellationToken, Task> attack)
        {
            var leader = await cluster.FindLeaderAsync();
            address = cluster.Endpoints[attacksFollower ? (leader + 1) % cluster.Endpoints.Length : leader];
            var term = await GetTermAsync(address);
            using var stop = new CancellationTokenSource(timeLimit);
            var other = new OtherClient(address, cluster);
            await other.WorkAsync(attack(stop.Token));
            var elections = await GetTermAsync(cluster.Endpoints[await cluster.FindLeaderAsync()]) - term;
            Report.Line(
                $"{title}: largest node {other.PeakBytes / 1e6:0} MB; {other.Puts.Count} puts, ",
                $"p50 {Report.Median(other.Puts):0.0} ms, p99 {Report.Percentile(other.Puts, 0.99):0.0} ms; on a new connection ",
                $"p50 {Report.Median(other.NewConnections):0.0} ms, p99 {Report.Percentile(other.NewConnections, 0.99):0.0} ms; ",
                $"{other.Failures} failures; {elections} elections");
        }
    }

    private static async Task<ulong> GetTermAsync(string address)
    {
        using var endpoint = new Endpoint(address);
        return (await endpoint.CallAsync((node, options) => node.Maintenance.StatusAsync(new(), options), s_timeout)).RaftTerm;
    }

    private static async Task FillAsync(string address)
    {
        using var endpoint = new Endpoint(address);
        foreach (var numbers in Enumerable.Range(0, SortedKeys).Chunk(PutsPerTransaction))
        {
            var txn = new TxnRequest();
            txn.Success.Add(numbers.Select(number => new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8($"k{number}") } }));
            await endpoint.CallAsync((node, options) => node.KV.TxnAsync(txn, options), s_timeout);
        }
    }

    /// <summary>Requests the newest keys repeatedly. Request and response are small, but the node must visit every key.</summary>
    private static async Task SortAsync(string address, bool writes, CancellationToken stop)
    {
        var range = new RangeRequest
        {
            Key = ByteString.CopyFromUtf8("k"),
            RangeEnd = ByteString.CopyFromUtf8("l"),
            SortTarget = RangeRequest.Types.SortTarget.Mod,
            SortOrder = RangeRequest.Types.SortOrder.Descend,
            Limit = 1000,
        };
        var txn = new TxnRequest { Success = { new RequestOp { RequestRange = range } } };
        if (writes) txn.Success.Add(new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8("small") } });
        using var endpoint = new Endpoint(address);
        await Task.WhenAll(Enumerable.Range(0, writes ? SortingWriters : SortingReaders).Select(async _ =>
        {
            while (!stop.IsCancellationRequested)
            {
                try
                {
                    await endpoint.CallAsync((node, options) => node.KV.TxnAsync(txn, options), s_timeout);
                }
                catch (CallFailedException)
                {
                    // The attacker ignores failures.
                }
            }
        }));
    }

    /// <summary>Requests a large value repeatedly without reading the responses. Reconnects if the node closes the connection.</summary>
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
                // The node has closed the connection, or the attack is over.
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
            // The attack is over.
        }
        finally
        {
            foreach (var socket in connections) socket.Dispose();
        }
    }

    /// <summary>Sends transactions without reading the responses. Returns how many were sent within the time limit.</summary>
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
                // The node has closed the connection, or the attack is over.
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

    /// <summary>A client that puts small keys, and periodically opens a new connection.</summary>
    private sealed class OtherClient(string address, ThreeProcesses cluster)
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
                PeakBytes = Math.Max(PeakBytes, cluster.Processes.Max(node => node!.MemoryBytes));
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
