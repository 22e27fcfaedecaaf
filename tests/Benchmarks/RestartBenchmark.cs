using System.Diagnostics;
using ActorQuorum.Benchmarks.Harness;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Node;
using Google.Protobuf;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Benchmarks;

/// <summary>
/// Measures the time from the start of a single node to its first linearizable read, once with a long log and once with a
/// snapshot that covers most of the log.
/// </summary>
internal static class RestartBenchmark
{
    private const int BasePort = 23_500;
    private const int Callers = 512;
    private const int Rounds = 3;
    private const int EntriesAfterSnapshot = 100_000;

    public static async Task RunAsync(int entries)
    {
        using var files = new ScratchFolder();
        var options = new NodeOptions
        {
            Name = "n1", DataDirectory = Path.Combine(files.Path, "n1"), ClusterName = "bench",
            Members = [new("n1", $"127.0.0.1:{BasePort + 1}", $"127.0.0.1:{BasePort + 11}")],

            // Snapshots are only taken when this program requests one.
            Snapshot = new() { Entries = int.MaxValue, SizeBytes = long.MaxValue, TrailingEntries = 0 },
        };
        await FillAsync(options, entries);
        await MeasureAsync(options, entries, $"{entries} entries of 100 bytes");
        await FillAsync(options, EntriesAfterSnapshot, withSnapshot: true);
        await MeasureAsync(
            options, EntriesAfterSnapshot, $"a snapshot of {Math.Min(entries, 100_000)} keys and {EntriesAfterSnapshot} entries");
    }

    private static async Task MeasureAsync(NodeOptions options, int entries, string what)
    {
        var seconds = new List<double>();
        for (var round = 0; round < Rounds; round++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            await using var node = await QuorumNode.StartAsync(options, NullLoggerFactory.Instance);
            await node.QueryAsync(
                Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFromUtf8(GetKey(entries - 1)) }),
                Consistency.Linearizable);
            seconds.Add(Stopwatch.GetElapsedTime(startedAt).TotalSeconds);
        }

        Report.Line($"restart on {what}: median {Report.Median(seconds):0.00} s ({Report.Join(seconds, "0.00")})");
    }

    private static async Task FillAsync(NodeOptions options, int entries, bool withSnapshot = false)
    {
        await using var node = await QuorumNode.StartAsync(options, NullLoggerFactory.Instance);
        if (withSnapshot)
        {
            await node.QueryAsync(
                Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFromUtf8("k") }), Consistency.Linearizable);
            (await ((IServedNode)node).ExportAsync(default)).Dispose();
        }

        var next = -1;
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(_ => Task.Run(async () =>
        {
            var value = ByteString.CopyFrom(new byte[100]);
            while (Interlocked.Increment(ref next) is var number && number < entries)
                await node.ProposeAsync(
                    Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(GetKey(number)), Value = value }));
        })));
    }

    private static string GetKey(int number) => FormattableString.Invariant($"key{number % 100_000:d6}");
}
