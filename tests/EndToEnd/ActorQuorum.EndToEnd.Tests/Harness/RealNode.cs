using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A member of a cluster of processes, with its files and a client.</summary>
internal sealed class RealNode : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    // Recreated on each start, because the previous client's connection died with the previous process.
    private Endpoint? _client;
    private CliProcess? _started;

    public required string Name { get; init; }

    public required string ClientAddress { get; init; }

    public required string PeerAddress { get; init; }

    public required string ConfigFile { get; init; }

    public required string DataDirectory { get; init; }

    /// <summary>The open file limit of the node's process; null for the default.</summary>
    public int? OpenFiles { get; set; }

    /// <summary>TLS for the client of this node; null for plain connections.</summary>
    public TlsClient? Tls { get; set; }

    public CliProcess? Process { get; private set; }

    /// <summary>The maximum size of the process's heap; null for no limit.</summary>
    public long? HeapBytes { get; set; }

    /// <summary>The library of the release that the node runs from its next start; null for this build.</summary>
    public string? Library { get; set; }

    public bool IsRunning => Process is { HasExited: false };

    /// <summary>The node as <c>aq member add</c> takes it.</summary>
    public string MemberArgument => $"{Name}={PeerAddress},{ClientAddress}";

    /// <summary>The node's value files, oldest first.</summary>
    public FileInfo[] ValueFiles => new DirectoryInfo(Path.Combine(DataDirectory, "values")) is { Exists: true } values
        ? [.. values.EnumerateFiles("*.val").OrderBy(file => file.Name, StringComparer.Ordinal)]
        : [];

    public CliProcess Start(params string[] options)
    {
        _client?.Dispose();
        _client = new Endpoint(ClientAddress, tls: Tls);
        string[] arguments = ["run", "-c", ConfigFile, .. options];
        if (Library is not null) return Process = CliProcess.StartProgram("dotnet", [Library, .. arguments]);
        return Process = OpenFiles is { } files ? CliProcess.StartLimited(files, arguments) : CliProcess.Start(HeapBytes, arguments);
    }

    /// <summary>Waits until the client port is open or the process has exited. A node can vote before it serves clients.</summary>
    public async Task WaitForStartupAsync()
    {
        if (Process is not { } process || process == _started) return;
        await Poll.UntilAsync(
            $"{Name} serves clients", () => process.HasExited || process.HasPrinted("serving clients"), process.ToString);
        _started = process;
    }

    public async Task KillAsync()
    {
        Process!.Kill();
        await Process.WaitForExitAsync();
    }

    public Task<PutResponse> PutAsync(string key, string value) =>
        PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) });

    public Task<PutResponse> PutAsync(PutRequest request) => CallAsync((node, options) => node.KV.PutAsync(request, options));

    public Task<TxnResponse> TxnAsync(TxnRequest request) => CallAsync((node, options) => node.KV.TxnAsync(request, options));

    public Task<RangeResponse> RangeAsync(RangeRequest request) => CallAsync((node, options) => node.KV.RangeAsync(request, options));

    public Task CompactAsync(long revision) => CallAsync((node, options) => node.KV.CompactAsync(new() { Revision = revision }, options));

    public Task MoveLeaderAsync(ulong successor) =>
        CallAsync((node, options) => node.Maintenance.MoveLeaderAsync(new() { TargetID = successor }, options));

    public async Task<IReadOnlyDictionary<string, string>> GetAllAsync(string prefix, bool serializable)
    {
        var first = ByteString.CopyFromUtf8(prefix);
        var request = new RangeRequest { Key = first, RangeEnd = KeyRange.EndOfPrefix(first), Serializable = serializable };
        var answer = await CallAsync((node, options) => node.KV.RangeAsync(request, options));
        return answer.Kvs.ToDictionary(pair => pair.Key.ToStringUtf8(), pair => pair.Value.ToStringUtf8());
    }

    public async Task<string?> GetAsync(string key, bool serializable = false)
    {
        var request = new RangeRequest { Key = ByteString.CopyFromUtf8(key), Serializable = serializable };
        var answer = await CallAsync((node, options) => node.KV.RangeAsync(request, options));
        return answer.Kvs.SingleOrDefault()?.Value.ToStringUtf8();
    }

    /// <summary>Waits until the node has a quorum, and returns the first answer to a linearizable read.</summary>
    public async Task<string?> ReadAsync(string key)
    {
        string? value = null;
        await Poll.UntilAsync($"{Name} answers a read", async () =>
        {
            value = await GetAsync(key);
            return true;
        }, Process!.ToString);
        return value;
    }

    /// <summary>Waits until the node has a quorum, and then makes one write with the client of <c>aq</c>.</summary>
    public async Task WriteAsync(string key, string value)
    {
        await ReadAsync(key);
        using var client = new EtcdClient([ClientAddress], TimeSpan.FromMinutes(1), tls: Tls);
        await client.PutAsync(new() { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) });
    }

    /// <summary>Waits until the node's own store has the value.</summary>
    public Task WaitForValueAsync(string key, string value) =>
        Poll.UntilAsync($"{Name} has {key}", async () => await GetAsync(key, serializable: true) == value, Process!.ToString);

    public Task<MemberListResponse> ListMembersAsync() => CallAsync((node, options) => node.Cluster.MemberListAsync(new(), options));

    /// <summary>Waits until the cluster has this many voters, and no longer needs a majority of the previous voters.</summary>
    public async Task WaitForVotersAsync(int count)
    {
        await Poll.UntilAsync(
            $"{Name} lists {count} voters",
            async () => (await ListMembersAsync()).Members.Count(member => !member.IsLearner) == count, Process!.ToString);

        // The first write commits after the joint configuration, and the second after the final one.
        await WriteAsync("settled", "1");
        await WriteAsync("settled", "2");
    }

    /// <summary>A member with a new data directory serves reads before it can vote.</summary>
    public Task WaitForVoteAsync() => Poll.UntilAsync(
        $"{Name} can vote", async () => (await CallAsync((node, options) => node.Debug.DumpAsync(new(), options))).Proven,
        Process!.ToString);

    /// <summary>Runs <c>aq member</c> with this node as the endpoint.</summary>
    public Task<CliProcess> ChangeMembersAsync(params string[] words) =>
        MemberChange.RunAsync(() => CliProcess.Start(["member", .. words, "--endpoints", ClientAddress, "--timeout", "60s"]));

    /// <summary>Returns the node's status, or null if it does not answer.</summary>
    public async Task<StatusResponse?> StatusAsync()
    {
        try
        {
            return await CallAsync((node, options) => node.Maintenance.StatusAsync(new(), options));
        }
        catch (CallFailedException e) when (e.Failure == CallFailure.ResponseLost || Poll.IsNotReady(e))
        {
            return null;
        }
    }

    public async ValueTask DisposeAsync()
    {
        _client?.Dispose();
        if (Process is { } process)
            await process.DisposeAsync();
    }

    private async Task<T> CallAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start)
    {
        await WaitForStartupAsync();
        return await (_client ?? throw new InvalidOperationException($"{Name} was never started")).CallAsync(start, CallTimeout);
    }
}
