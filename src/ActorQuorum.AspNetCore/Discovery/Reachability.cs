using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Scheduling;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>Remembers for all clients of a program which replicas do not answer.</summary>
internal sealed class Reachability
{
    /// <summary>The addresses of former replicas must not pile up.</summary>
    private const int MaxAddresses = 10_000;

    private readonly ConcurrentDictionary<DnsEndPoint, ReplicaAddress> _addresses = [];

    public ReplicaAddress Of(Uri url)
    {
        var endpoint = new DnsEndPoint(url.IdnHost, url.Port);
        if (_addresses.TryGetValue(endpoint, out var known)) return known;
        if (_addresses.Count >= MaxAddresses) _addresses.Clear();
        return _addresses.GetOrAdd(endpoint, new ReplicaAddress(endpoint));
    }
}

/// <summary>The host and the port of a replica. Any thread can use this class.</summary>
internal sealed class ReplicaAddress(DnsEndPoint endpoint)
{
    /// <summary>One success does not end a failure, because a replica can fail on some routes and work on others.</summary>
    private const int RecentResponses = 8;

    /// <summary>TCP repeats a lost handshake after a second.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>By default, a replica that has crashed is listed for this long.</summary>
    private static readonly TimeSpan s_suspicion = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_slowRouteMemory = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_moment = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private long _answers;
    private long _calls;
    private long _peerCallsAtLastTurn;
    private long _recoversAtAnswer;

    /// <summary>One bit for each recent response, which is set for an error.</summary>
    private volatile byte _recentErrors;
    private long _failedAt;
    private long _seenAt;
    private long _slowResponseAt;
    private volatile bool _hasFailed;
    private volatile bool _hasNoConnection;
    private volatile bool _isDirect;
    private Task<bool>? _probe;

    public long Answers => Volatile.Read(ref _answers);

    /// <summary>
    /// Whether it has recently failed or was overloaded. Errors are quick, and must not attract the calls of slower replicas. A healthy
    /// replica also returns errors such as 404, so those count only if they are at least half of its recent responses.
    /// </summary>
    public bool IsFailing =>
        Answers < Volatile.Read(ref _recoversAtAnswer) || 2 * byte.PopCount(_recentErrors) >= Math.Clamp(Answers, 1, RecentResponses);

    /// <summary>Whether it is suspect because connecting has failed. A replica that is only silent may be serving a slow route.</summary>
    public bool IsUnreachable => _hasNoConnection && IsSuspect;

    public bool HasRecentError => _recentErrors != 0;

    /// <summary>Whether a silence has recently ended with a response, which shows that the replica was slow and not hung.</summary>
    public bool ServesSlowRoute =>
        Volatile.Read(ref _slowResponseAt) is not 0 and var respondedAt && Scheduler.Time.GetElapsedTime(respondedAt) < s_slowRouteMemory;

    public bool WasJustSeen => Scheduler.Time.GetElapsedTime(Volatile.Read(ref _seenAt)) < s_moment;

    public bool IsSuspect => _hasFailed && Scheduler.Time.GetElapsedTime(Volatile.Read(ref _failedAt)) < s_suspicion;

    public static async ValueTask<Stream> OpenAsync(DnsEndPoint target, CancellationToken cancellationToken)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(target, cancellationToken).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    public bool Is(DnsEndPoint target) => target.Port == endpoint.Port && target.Host.Trim('[', ']') == endpoint.Host;

    public void OnCalled() => Interlocked.Increment(ref _calls);

    /// <summary>Returns false until the other replicas have had as many calls since this one's last turn as in a round robin.</summary>
    public bool TryTakeTurn(IReadOnlyCollection<ReplicaAddress> peers)
    {
        lock (_gate)
        {
            // The sum falls when a peer leaves.
            var peerCalls = peers.Sum(peer => Volatile.Read(ref peer._calls));
            if (peerCalls >= _peerCallsAtLastTurn && peerCalls < _peerCallsAtLastTurn + peers.Count) return false;
            _peerCallsAtLastTurn = peerCalls;
            return true;
        }
    }

    public void OnAnswered(HttpResponseMessage response)
    {
        // A gRPC call that fails at once has the HTTP status 200, and its own status in the headers.
        var isError = response.StatusCode >= HttpStatusCode.BadRequest
            || (response.Headers.NonValidated.TryGetValues("grpc-status", out var status) && status.ToString() != "0");
        lock (_gate) _recentErrors = unchecked((byte)((_recentErrors << 1) | (isError ? 1 : 0)));
        if (response.StatusCode is >= HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests)
            Volatile.Write(ref _recoversAtAnswer, Answers + 1 + RecentResponses);
        if (_hasFailed && !_hasNoConnection) Volatile.Write(ref _slowResponseAt, Scheduler.Time.GetTimestamp());
        Volatile.Write(ref _seenAt, Scheduler.Time.GetTimestamp());
        Interlocked.Increment(ref _answers);
        _hasFailed = false;
    }

    public void Suspect(bool isUnreachable)
    {
        _hasNoConnection = isUnreachable || IsUnreachable;
        Volatile.Write(ref _failedAt, Scheduler.Time.GetTimestamp());
        _hasFailed = true;
    }

    /// <param name="isLimited">Whether to give up soon, because another replica can take the request.</param>
    /// <param name="cancellationToken">Stops the attempt.</param>
    public async ValueTask<Stream> ConnectAsync(bool isLimited, CancellationToken cancellationToken)
    {
        _isDirect = true;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (isLimited) timeout.CancelAfter(s_connectTimeout);
        try
        {
            return await OpenAsync(endpoint, timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }

    /// <summary>Tries a new connection, one at a time. Behind a proxy or a program's own handler, it cannot tell.</summary>
    public Task<bool> IsMachineGoneAsync()
    {
        if (!_isDirect) return Task.FromResult(false);
        lock (_gate) return _probe = _probe is { IsCompleted: false } ? _probe : ProbeAsync();
    }

    /// <summary>A server that stops refuses new connections, but still finishes its requests.</summary>
    private async Task<bool> ProbeAsync()
    {
        try
        {
            await using var connection = await ConnectAsync(isLimited: true, CancellationToken.None).ConfigureAwait(false);
            return false;
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            return error is SocketException { SocketErrorCode: not SocketError.ConnectionRefused };
        }
    }
}
