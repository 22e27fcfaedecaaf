using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Debug.Wire;
using ActorQuorum.Stores;
using Grpc.Core;

namespace ActorQuorum.Cli.Client;

/// <summary>
/// The etcd v3 client that <c>aq</c> commands use to call a cluster. It fails over between the endpoints in order, and translates a failed
/// call into a <see cref="CommandFailedException"/> with an exit code and advice.
/// </summary>
/// <param name="addresses">The endpoints in the order in which they are tried.</param>
/// <param name="timeout">The total time allowed for all calls, measured from construction.</param>
/// <param name="login">The user for all calls, or null.</param>
/// <param name="tls">TLS for all endpoints, or null.</param>
/// <param name="home">Remembers the cluster ID, so that all clients of one command reject endpoints of any other cluster; or null.</param>
internal sealed partial class EtcdClient(
    IReadOnlyList<string> addresses, TimeSpan timeout, Login? login = null, TlsClient? tls = null, HomeCluster? home = null) : IDisposable
{
    public static readonly string NoUserAdvice = $"The cluster requires authentication: pass --user, or set {Login.Variable}.";

    private readonly Stopwatch _elapsed = Stopwatch.StartNew();

    public Session Session { get; } =
        new([.. addresses.Select(address => new Endpoint(address, login, tls, TlsFiles.Names))], home: home);

    public IReadOnlyList<Endpoint> Endpoints => Session.Endpoints;

    private TimeSpan Remaining => timeout - _elapsed.Elapsed is { Ticks: > 0 } left ? left : TimeSpan.FromMilliseconds(1);

    // Put and get bypass the generated gRPC client, because using it would load the server's assembly.
    public Task<PutResponse> PutAsync(PutRequest request) =>
        CallAsync((node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.Put, null, options, request), isWrite: true);

    public Task<RangeResponse> GetAsync(RangeRequest request) =>
        CallAsync((node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.Range, null, options, request), isWrite: false);

    /// <summary>Renews a lease once. A renewal is as safe to retry as a read.</summary>
    public Task<LeaseKeepAliveResponse> LeaseKeepAliveAsync(long id) =>
        CallAsync((node, options) => EtcdMethods.KeepAlive(node.Calls, id, options), isWrite: false);

    /// <param name="isLinearizable">Whether a quorum confirms that the list is current.</param>
    public Task<MemberListResponse> MembersAsync(bool isLinearizable = false)
    {
        var request = new MemberListRequest { Linearizable = isLinearizable };
        return CallAsync((node, options) => node.Cluster.MemberListAsync(request, options), isWrite: false);
    }

    public Task<MemberListResponse> MembersAsync(Endpoint endpoint) =>
        endpoint.CallAsync((node, options) => node.Cluster.MemberListAsync(new(), options), Remaining);

    public Task<StatusResponse> StatusAsync(Endpoint endpoint) =>
        CallEndpointAsync(endpoint, (node, options) => node.Maintenance.StatusAsync(new(), options));

    public Task<DumpResponse> DumpAsync(Endpoint endpoint) =>
        CallEndpointAsync(endpoint, (node, options) => node.Debug.DumpAsync(new(), options));

    /// <summary>Logs in, and returns the token; null if the cluster does not use authentication.</summary>
    public async Task<string?> LogInAsync()
    {
        // The client logs in on its first call. MemberList is used for this because it requires no permissions.
        await MembersAsync();
        return login?.Token;
    }

    /// <summary>Opens an additional endpoint with the same credentials.</summary>
    public Endpoint Open(string address) => new(address, login, tls, TlsFiles.Names);

    /// <summary>Opens another cluster with the same credentials.</summary>
    public EtcdClient ForOtherCluster(IReadOnlyList<string> endpoints) => new(endpoints, timeout, login?.Copy(), tls);

    /// <summary>Opens another cluster without the login and the client certificate.</summary>
    /// <param name="endpoints">The cluster's endpoints.</param>
    /// <param name="advice">The advice for the error if the cluster requires the certificate.</param>
    public EtcdClient ForUntrustedCluster(IReadOnlyList<string> endpoints, string advice) =>
        new(endpoints, timeout, login: null, tls?.WithholdCertificate(advice));

    public bool HasCredentials => login is not null || tls is { HasCertificate: true };

    public void Dispose() => Session.Dispose();

    /// <summary>
    /// Tries the endpoints in order until one responds. A write is retried within a write session, which numbers the writes so that the
    /// cluster can discard duplicates.
    /// </summary>
    /// <exception cref="CommandFailedException">No endpoint responded, or the response was an error.</exception>
    public Task<T> CallAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite) =>
        TranslateAsync(Session.Runner.CallAsync(
            start, isWrite ? CallRules.Write(Remaining, Supervision.FailsOver) : CallRules.Read(Remaining, Supervision.FailsOver)));

    /// <summary>
    /// Sends a membership change. Write sessions do not deduplicate these changes, so a change is retried only if it is known to have had
    /// no effect.
    /// </summary>
    public Task<T> ChangeMembersAsync<T>(Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start) =>
        TranslateAsync(Session.Runner.CallAsync(start, CallRules.WriteOnce(Deadline.After(Remaining))));

    private static async Task<T> TranslateAsync<T>(Task<T> call)
    {
        try
        {
            return await call;
        }
        catch (CallFailedException e)
        {
            throw ToCommandFailure(e);
        }
    }

    /// <summary>
    /// Returns the high-level store API over this client's connections. The timeout applies to each of its calls separately.
    /// </summary>
    public QuorumStore Store() => new(new ClientGateway(Session, timeout));

    public static CommandFailedException ToCommandFailure(CallFailedException e) => e.Failure switch
    {
        CallFailure.NoQuorum when e.IsTlsError => new(ExitCode.NoQuorum, $"cannot connect: {e.Message}.", e),
        CallFailure.NoQuorum when e.IsUnreachable => new(
            ExitCode.NoQuorum, $"cannot connect: {e.Message}. Check that the nodes are running, and check --endpoints.", e),
        CallFailure.NoQuorum when EtcdErrors.IsStarting(e.Message) => new(ExitCode.NoQuorum, $"starting: {e.Message}", e),
        CallFailure.NoQuorum when EtcdErrors.Mentions(e.Message, ErrorCode.IndexCorrupt) =>
            new(ExitCode.NoQuorum, $"corrupt index: {e.Message}.", e),
        CallFailure.NoQuorum => new(
            ExitCode.NoQuorum,
            $"no quorum: {e.Message}. Check with `aq status` that a majority of the nodes is running, and check --endpoints.",
            e),
        CallFailure.Rejected or CallFailure.WrongEndpoint => new(
            ExitCode.Failed,
            $"{e.Address}: {e.Message}{(e.Code == ErrorCode.NoUser ? $". {NoUserAdvice}" : "")}",
            e),
        _ => new(
            ExitCode.OutcomeUnknown,
            $"outcome unknown: {e.Address}: {e.Message}. The write may take effect, now or later: read the key before you retry.",
            e),
    };
}
