using System.Net;
using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace ActorQuorum.Server.Listening;

/// <summary>
/// Makes gRPC clients fail over from a member that is drained (unhealthy) or removed, or does not serve their machine. gRPC's load
/// balancers abandon an address only when they cannot connect, but the port must stay open for probes and operators, so this takes two
/// steps:
/// <list type="number">
/// <item>A data call is rejected with GOAWAY and REFUSED_STREAM, after which gRPC retries it transparently (gRFC A6).</item>
/// <item>For a minute, that client's new connections are closed before the HTTP/2 handshake, so the retry goes to another member.</item>
/// </list>
/// A client is recognized by its IP address and its SETTINGS frame, so that tools on the same host with another HTTP/2 library can still
/// connect.
/// </summary>
/// <remarks>
/// Go and .NET clients get an error from <c>DrainGate</c> instead, because they share their libraries with etcdctl, the
/// kubelet's probes and aq. An empty SETTINGS frame is not used as a fingerprint, because Go sends one too.
/// </remarks>
internal sealed class GrpcFailover(IServedNode? node, RemoteAccess access, RejectedConnectionLogger rejectionLogger, TimeProvider time)
{
    private const int MaxClients = 10_000;
    private const int RefusedStream = 7;

    private static readonly TimeSpan s_blockPeriod = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan s_settingsTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly Dictionary<Client, long> _blockedAt = [];

    /// <summary>Why this member is drained or removed, or null if it serves normally.</summary>
    private NodeProblem? DrainReason => node?.View?.DrainReason;

    /// <summary>If no other member serves remote clients either, they get an error that says why, instead of a closed connection.</summary>
    private bool IsClosedWhileOthersServe => access.IsClosed && access.MayOthersServe;

    /// <summary>Passes an HTTP/2 connection on to Kestrel, unless its client must use another member.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var input = connection.Transport.Input;
        var preface = await ClientPreface.PeekAsync(input, static seen => seen.Settings is not null, s_settingsTimeout);
        if (preface.Settings is { } settings and not 0 && connection.RemoteEndPoint is IPEndPoint remote)
        {
            // A proxy can have the same fingerprint as a blocked client, but must get through because it also carries operators' calls. A
            // proxy sends its first request without waiting for the server's handshake, whereas gRPC waits, so close the connection only if
            // no request arrives.
            var client = new Client(remote.Address, connection.LocalEndPoint, settings);
            if ((DrainReason is not null || IsClosedWhileOthersServe) && IsBlocked(client)
                && !(await ClientPreface.PeekAsync(input, static seen => seen.HasRequest, s_requestTimeout)).HasRequest)
            {
                rejectionLogger.Add(connection, "drained", "this member does not serve the gRPC client, which must use another member");
                return;
            }

            var output = new GoAwayOutput(connection.Transport);
            connection.Transport = output;
            connection.Features.Set(new KnownConnection(client, output));
        }

        await next(connection);
    }

    /// <summary>
    /// Rejects a request whose client must fail over. Every request must pass through here first, because the client may retry any stream
    /// that was not admitted.
    /// </summary>
    public Task FilterAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Features[typeof(KnownConnection)] is not KnownConnection connection) return next(context);
        var isRejected = IsClosedWhileOthersServe && access.FindRejection(HttpCall.Of(context)) is not null;
        if ((isRejected || DrainReason is not null) && MustFailOver(context.Request, isRejected))
        {
            Block(connection.Client);
            connection.Output.GoAway();
        }

        if (connection.Output.TryAdmit(((IHttp2StreamIdFeature)context.Features[typeof(IHttp2StreamIdFeature)]!).StreamId))
            return next(context);
        context.Features.GetRequiredFeature<IHttpResetFeature>().Reset(RefusedStream);
        return Task.CompletedTask;
    }

    private bool MustFailOver(HttpRequest request, bool isRejected)
    {
        var (agent, method) = (request.Headers.UserAgent.ToString(), request.Path.Value ?? "");

        // Only gRPC libraries other than Go's and .NET's are handled here.
        var isOtherGrpc = agent.Contains("grpc-", StringComparison.Ordinal)
            && !agent.Contains("grpc-go/", StringComparison.Ordinal) && !agent.Contains("grpc-dotnet/", StringComparison.Ordinal);

        // A stale member (one that no longer applies new log entries) may not know the current users. Fail over its Auth calls too, because
        // a client whose login fails here would never make the data call that triggers the failover.
        var needsUsers = (isRejected || node!.View!.IsStale) && method.StartsWith("/etcdserverpb.Auth/", StringComparison.Ordinal);
        return isOtherGrpc && (needsUsers || CallAccess.IsDataCall(method));
    }

    private bool IsBlocked(Client client)
    {
        lock (_gate) return _blockedAt.TryGetValue(client, out var blockedAt) && time.GetElapsedTime(blockedAt) < s_blockPeriod;
    }

    private void Block(Client client)
    {
        lock (_gate)
        {
            // Clearing is safe, because a forgotten client is recorded again at its next data call.
            if (_blockedAt.Count >= MaxClients) _blockedAt.Clear();
            _blockedAt[client] = time.GetTimestamp();
        }
    }

    private readonly record struct Client(IPAddress Address, EndPoint? Listener, int Settings);

    private sealed record KnownConnection(Client Client, GoAwayOutput Output);
}
