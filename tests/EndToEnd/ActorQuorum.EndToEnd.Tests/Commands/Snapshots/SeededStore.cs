using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using ActorQuorum.Proofs.Loads;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Commands.Snapshots;

/// <summary>Fills etcd or ActorQuorum with the shapes of the simulator's load, and reads them with etcdctl.</summary>
internal sealed class SeededStore(string address, int seed) : IDisposable
{
    private const int RequestsPerWriter = 12;
    private const int BytesPerWriter = 1 << 20;

    /// <summary>No lease ends during a test.</summary>
    private const int MinTtlSeconds = 3000;

    private static readonly LoadScale s_scale = new(RequestBytes: 1_400_000, MinDiskBytes: 1, MaxDiskBytes: 2);
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    private readonly Endpoint _endpoint = new(address);
    private readonly HashSet<long> _leases = [];
    private ulong _shapes;

    /// <summary>Returns a line for each key and each lease. With <paramref name="hasRevisions"/>, those of a key are in its line.</summary>
    public static async Task<List<string>> ReadAsync(string address, bool hasRevisions)
    {
        List<string> lines = [];
        foreach (var pair in JsonNode.Parse(await AskAsync("get", "a", "--from-key", "--write-out=json"))!["kvs"]?.AsArray() ?? [])
        {
            var revisions = hasRevisions ? $"{pair!["create_revision"]} {pair["mod_revision"]} {pair["version"]}" : "";
            lines.Add($"{Digest(pair!["key"])} {Digest(pair["value"])} {pair["lease"]} {revisions}");
        }

        foreach (var id in (await AskAsync("lease", "list")).Split('\n').Skip(1).Order())
            lines.Add((await AskAsync("lease", "timetolive", id)).Split(',')[0]);
        return lines;

        async Task<string> AskAsync(params string[] words)
        {
            string[] arguments = [$"--endpoints={address}", "--dial-timeout=60s", "--command-timeout=60s", .. words];
            return (await CliProcess.StartProgram("etcdctl", arguments).ShouldSucceedAsync()).Output;
        }

        static string Digest(JsonNode? text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes($"{text}")))[..16];
    }

    /// <summary>Each call draws another shape, so that small and large values lie next to each other.</summary>
    public async Task LoadAsync()
    {
        var shape = LoadShape.CreateRandom(((ulong)seed << 8) + _shapes++, s_scale);
        shape = shape with { PutsPerRequest = Math.Min(shape.PutsPerRequest, LoadShape.UsualTxnOperations) };
        await CallAsync(node => node.KV.PutAsync(new() { Key = ByteString.CopyFromUtf8("shape"), Value = Describe(shape) }));
        foreach (var (writer, _) in shape.Writers.Index().Where(pair => pair.Item is not (LoadKind.Journal or LoadKind.NestedTransactions)))
        {
            var generator = new LoadGenerator(shape, writer);
            var sentBytes = 0;
            foreach (var operation in generator.Load().Take(RequestsPerWriter).TakeWhile(_ => sentBytes < BytesPerWriter))
                sentBytes += await SendAsync(operation);
            if (!shape.KeepsSomeKeys) continue;
            foreach (var operation in generator.CleanUp().Take(RequestsPerWriter)) await SendAsync(operation);
        }
    }

    public async Task<long> ReadRevisionAsync() =>
        (await CallAsync(node => node.KV.RangeAsync(new() { Key = ByteString.CopyFrom(0) }))).Header.Revision;

    public async Task CompactAsync()
    {
        var revision = await ReadRevisionAsync();
        await CallAsync(node => node.KV.CompactAsync(new() { Revision = revision, Physical = true }));
    }

    public void Dispose() => _endpoint.Dispose();

    private static ByteString Describe(LoadShape shape) => ByteString.CopyFromUtf8(shape.ToString());

    private async Task<int> SendAsync(LoadOperation operation)
    {
        var request = operation switch
        {
            LoadOperation.Write write => write.Request,
            LoadOperation.Delete delete => delete.Request,
            LoadOperation.HoldLease hold => new LeaseGrantRequest { ID = hold.Id, TTL = hold.TtlSeconds },
            _ => null,
        };
        await (request switch
        {
            PutRequest put => CallAsync(node => node.KV.PutAsync(put)),
            TxnRequest txn => CallAsync(node => node.KV.TxnAsync(txn)),
            DeleteRangeRequest range => CallAsync(node => node.KV.DeleteRangeAsync(range)),
            LeaseRevokeRequest revoke when _leases.Remove(revoke.ID) => CallAsync(node => node.Lease.LeaseRevokeAsync(revoke)),
            LeaseGrantRequest grant when _leases.Add(grant.ID) =>
                CallAsync(node => node.Lease.LeaseGrantAsync(new() { ID = grant.ID, TTL = MinTtlSeconds + grant.TTL })),
            _ => Task.CompletedTask,
        });
        return request?.CalculateSize() ?? 0;
    }

    private Task<T> CallAsync<T>(Func<Endpoint, AsyncUnaryCall<T>> start) => start(_endpoint).ResponseAsync.WaitAsync(s_timeout);
}
