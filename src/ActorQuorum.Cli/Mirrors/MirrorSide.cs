using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Client.Watches;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// The client for the source or the target of <c>aq mirror</c>, which can be etcd or ActorQuorum. All its calls are safe to repeat, and
/// are retried until the timeout.
/// </summary>
/// <param name="option"><c>--from</c> or <c>--to</c>, for error messages.</param>
/// <param name="endpoints">The connections to the cluster.</param>
/// <param name="pages">
/// Separate connections for reading pages of keys, which reject a response above <see cref="MaxPageBytes"/> without receiving it.
/// </param>
/// <param name="timeout">How long a call is retried.</param>
/// <param name="stop">Cancels all calls.</param>
internal sealed class MirrorSide(string option, Session endpoints, Session pages, TimeSpan timeout, CancellationToken stop)
    : IDisposable
{
    public const int MaxPageBytes = 16 << 20;

    private const int ShownKeyLength = 200;

    /// <summary>The page size grows slowly, because the server does the work even for a page that is then rejected as too large.</summary>
    private static readonly Pager s_pager = new(MaxKeys: 1024, PageBytes: 2 << 20, MaxGrowth: 2);

    /// <summary>A zero byte. As both the key and the range end, it selects all keys.</summary>
    private static readonly ByteString s_zero = ByteString.CopyFrom(0);

    /// <summary>
    /// A callback that validates the header of each page, because a cluster can be replaced while a read is being retried.
    /// </summary>
    public Func<ResponseHeader, Task>? CheckPageAsync { get; set; }

    public static RequestOp Put(KeyValue pair) => new() { RequestPut = new() { Key = pair.Key, Value = pair.Value } };

    public static RequestOp Delete(ByteString key) => new() { RequestDeleteRange = new() { Key = key } };

    public static ByteString GetKey(RequestOp change) => change.RequestPut?.Key ?? change.RequestDeleteRange.Key;

    public static string NameKey(ByteString key) => PairTable.Text(key, ShownKeyLength);

    public async Task<ResponseHeader> ReadHeaderAsync() => (await RangeAsync(new() { Key = s_zero, CountOnly = true })).Header;

    /// <summary>
    /// Whether the cluster was restored from data that lacks this revision. Always false for etcd, which ignores this extension.
    /// </summary>
    public async Task<bool> HasLostAsync(long revision)
    {
        var request = new MemberListRequest { Linearizable = true, SeenRevision = revision };
        return (await CallAsync((node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.MemberList, null, options, request)))
            .IsRevisionLost;
    }

    public static RangeRequest CountAt(long revision) => new() { Key = s_zero, RangeEnd = s_zero, CountOnly = true, Revision = revision };

    public Task<RangeResponse> CountAsync() => RangeAsync(CountAt(revision: 0));

    /// <summary>Reads a range, or returns null if the revision is compacted or in the future.</summary>
    public async Task<RangeResponse?> TryRangeAsync(RangeRequest request)
    {
        try
        {
            return await RangeAsync(request);
        }
        catch (CommandFailedException e) when (e.InnerException is CallFailedException { Status.StatusCode: StatusCode.OutOfRange })
        {
            return null;
        }
    }

    /// <summary>Lists all keys in order. With revision zero, each page is read at the latest revision.</summary>
    public IAsyncEnumerable<KeyValue> ReadAsync(long revision = 0, bool keysOnly = false) =>
        ReadPagesAsync(revision, keysOnly).SelectMany(page => page);

    public async IAsyncEnumerable<IReadOnlyCollection<KeyValue>> ReadPagesAsync(long revision, bool keysOnly = false)
    {
        var request = new RangeRequest { Key = s_zero, RangeEnd = s_zero, Revision = revision, Limit = 8, KeysOnly = keysOnly };
        await foreach (var page in s_pager.ReadAsync(request, TryReadPageAsync))
        {
            if (CheckPageAsync is not null) await CheckPageAsync(page.Header);
            yield return page.Kvs;
        }
    }

    /// <summary>Watches all keys. The watch is not resumed when its connection breaks, and large responses arrive in fragments.</summary>
    public IAsyncEnumerable<WatchResponse> WatchAsync(long from, CancellationToken cancellationToken) =>
        new WatchMultiplexer(endpoints, new())
            .ReadResponsesAsync(new(s_zero.Memory, s_zero.Memory), from, WatchKind.FailFast, WatchDetails.Fragments, cancellationToken);

    public Task<TxnResponse> TxnAsync(TxnRequest request) => CallAsync((node, options) => node.KV.TxnAsync(request, options));

    /// <summary>Sends a transaction that writes. If it is rejected, the error names its first key.</summary>
    public async Task<TxnResponse> SendAsync(TxnRequest batch)
    {
        try
        {
            return await TxnAsync(batch);
        }
        catch (CommandFailedException e) when (e.InnerException is CallFailedException { Failure: CallFailure.Rejected })
        {
            var key = NameKey(GetKey(batch.Success[0]));
            var more = batch.Success.Count > 1 ? $" and {batch.Success.Count - 1} more" : "";
            throw new CommandFailedException($"cannot write the key '{key}'{more}: {e.Message}", e);
        }
    }

    /// <summary>Makes the cluster skip revisions beyond <paramref name="used"/>. Returns false if it cannot, as with etcd.</summary>
    public async Task<bool> TrySkipRevisionsAsync(long used)
    {
        try
        {
            await CallAsync((node, options) => node.Revisions.SkipAsync(new() { Used = used }, options));
            return true;
        }
        catch (CommandFailedException e) when (e.InnerException is CallFailedException { LacksMethod: true })
        {
            return false;
        }
    }

    public async Task<bool> HasAuthenticationAsync()
    {
        try
        {
            return (await CallAsync((node, options) => node.Auth.AuthStatusAsync(new(), options))).Enabled;
        }
        catch (CommandFailedException e) when (e.InnerException is CallFailedException { Code: ErrorCode.Denied or ErrorCode.NoUser })
        {
            return true;
        }
        catch (CommandFailedException e) when (e.InnerException is CallFailedException { LacksMethod: true })
        {
            return await ChecksLoginsAsync();
        }
    }

    public async Task<IEnumerable<long>> ListLeasesAsync() =>
        (await CallAsync((node, options) => node.Lease.LeaseLeasesAsync(new(), options))).Leases.Select(lease => lease.ID);

    /// <summary>Returns the granted TTL of a lease in seconds, or zero if the lease no longer exists.</summary>
    public async Task<long> ReadTtlAsync(long id) =>
        (await CallAsync((node, options) => node.Lease.LeaseTimeToLiveAsync(new() { ID = id }, options))).GrantedTTL;

    public async Task GrantAsync(long id, long ttlSeconds)
    {
        // An interrupted run may have granted it.
        if (await TryRenewAsync(id)) return;
        await CallAsync((node, options) => node.Lease.LeaseGrantAsync(new() { ID = id, TTL = ttlSeconds }, options));
    }

    /// <summary>Returns false if the lease does not exist.</summary>
    public async Task<bool> TryRenewAsync(long id) =>
        (await CallAsync((node, options) => EtcdMethods.KeepAlive(node.Calls, id, options))).TTL > 0;

    /// <summary>
    /// Whether two sides with the same cluster ID are really one cluster. The ID is derived from the cluster's configured names, so
    /// separate clusters can share it. The test grants a temporary lease on one side and looks for it on the other, which changes neither
    /// keys nor the revision.
    /// </summary>
    public async Task<bool> IsSameClusterAsync(MirrorSide other)
    {
        const int TtlSeconds = 300;
        var id = Random.Shared.NextInt64(1, long.MaxValue);
        await GrantAsync(id, TtlSeconds);
        var isSame = await other.ReadTtlAsync(id) > 0;
        await CallAsync((node, options) => node.Lease.LeaseRevokeAsync(new() { ID = id }, options));
        return isSame;
    }

    public CommandFailedException ToCommandFailure(CallFailedException failure) => failure.Failure == CallFailure.NoQuorum
        ? new(
            ExitCode.NoQuorum,
            $"{option} does not respond: {failure.Message}. Run the same command again to continue."
            + (option == "--from" ? " If the source is permanently lost, add --finish --without-source." : ""),
            failure)
        : new(
            ExitCode.Failed,
            $"{option} {failure.Address}: {failure.Message}.{(failure.Code == ErrorCode.NoUser ? $" Add {option}-user." : "")}",
            failure);

    public void Dispose()
    {
        endpoints.Dispose();
        pages.Dispose();
    }

    private Task<RangeResponse> RangeAsync(RangeRequest request) => CallAsync((node, options) => node.KV.RangeAsync(request, options));

    /// <summary>etcd 3.4 has no <c>AuthStatus</c>, but its error for a login without a name says whether authentication is on.</summary>
    private async Task<bool> ChecksLoginsAsync()
    {
        try
        {
            await CallAsync((node, options) => node.Auth.AuthenticateAsync(new(), options));
            return true;
        }
        catch (CommandFailedException e) when (e.InnerException is CallFailedException { Failure: CallFailure.Rejected } rejection)
        {
            return rejection.Status?.StatusCode != StatusCode.FailedPrecondition;
        }
    }

    /// <summary>
    /// Reads a page, or returns null to request a smaller one. A page can be unexpectedly large, and servers then fail in many different
    /// ways or time out.
    /// </summary>
    private async Task<RangeResponse?> TryReadPageAsync(RangeRequest request)
    {
        if (request.Limit == 1) return await RangeAsync(request);
        try
        {
            return await CallAsync((node, options) => node.KV.RangeAsync(request, options), pages);
        }
        catch (CommandFailedException)
        {
            // Throws if the cause was an unavailable cluster and not the page size.
            await ReadHeaderAsync();
            return null;
        }
    }

    private async Task<T> CallAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, Session? group = null)
    {
        try
        {
            return await (group ?? endpoints).Runner.CallAsync(start, CallRules.Read(timeout), stop);
        }
        catch (CallFailedException failure)
        {
            stop.ThrowIfCancellationRequested();
            throw ToCommandFailure(failure);
        }
    }
}
