using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Scheduling;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The health of each replica that this application calls through service discovery. All HTTP clients share it, so that
/// <see cref="ReplicaHandler"/> can avoid replicas that fail or do not respond (passive health checking).
/// </summary>
internal sealed class ReplicaHealthTable
{
    /// <summary>The table is cleared at this size, so that the addresses of former replicas do not accumulate.</summary>
    private const int MaxAddresses = 10_000;

    private readonly ConcurrentDictionary<DnsEndPoint, ReplicaHealth> _addresses = [];

    /// <summary>Replaces the clock in tests.</summary>
    public TimeProvider? Time { get; init; }

    public ReplicaHealth Of(Uri url)
    {
        var endpoint = new DnsEndPoint(url.IdnHost, url.Port);
        if (_addresses.TryGetValue(endpoint, out var known)) return known;
        if (_addresses.Count >= MaxAddresses) _addresses.Clear();
        return _addresses.GetOrAdd(endpoint, new ReplicaHealth(endpoint, Time));
    }
}

/// <summary>The observed health of one replica (a host and a port). This class is thread-safe.</summary>
/// <remarks>
/// There are three kinds of bad health. A suspect replica has recently failed a request or stayed silent. An unreachable replica is a
/// suspect one to which connecting has failed. A failing replica responds, but with errors.
/// </remarks>
internal sealed class ReplicaHealth(DnsEndPoint endpoint, TimeProvider? time)
{
    /// <summary>
    /// The number of recent responses that are evaluated. One success does not clear a failure, because a replica can fail on some routes
    /// and work on others.
    /// </summary>
    private const int RecentResponses = 8;

    /// <summary>Allows for one TCP retransmission of a lost handshake, which occurs after a second.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a replica stays suspect. This equals the default TTL, for which a crashed replica remains registered.</summary>
    private static readonly TimeSpan s_suspectDuration = TimeSpan.FromSeconds(10);

    /// <summary>A replica that returns no response for this long is presumed hung rather than slow.</summary>
    private static readonly TimeSpan s_maxSlowResponse = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_slowRouteMemory = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan s_justSeenWindow = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private long _responseCount;
    private long _calls;
    private long _peerCallsAtLastTurn;

    /// <summary>The response count at which the last server error is no longer among the recent responses.</summary>
    private long _recoversAtResponseCount;

    /// <summary>One bit for each recent response, which is set for an error.</summary>
    private volatile byte _recentErrors;
    private volatile byte _recentServerErrors;
    private long _firstFailedAt;
    private long _failedAt;
    private long _seenAt;
    private long _slowResponseAt;
    private long _timedOutAtResponseCount = -1;

    /// <summary>Whether the replica was marked as suspect since its last response. This is unrelated to <see cref="IsFailing"/>.</summary>
    private volatile bool _hasFailed;
    private volatile bool _hasNoConnection;

    /// <summary>
    /// Whether a connection was opened through <see cref="ConnectAsync"/>, which shows that no proxy or custom handler is in between.
    /// </summary>
    private volatile bool _isDirect;
    private Task<bool>? _probe;

    public long ResponseCount => Volatile.Read(ref _responseCount);

    /// <summary>
    /// Whether the replica responds with errors. That is the case if any of its recent responses was a server error or HTTP 429, or if at
    /// least half of them were errors of any kind. A healthy replica also returns errors such as 404, so a few of those do not count.
    /// </summary>
    /// <remarks>
    /// Error responses are fast, so without this state a failing replica would attract the traffic of slower, healthy ones.
    /// </remarks>
    public bool IsFailing =>
        ResponseCount < Volatile.Read(ref _recoversAtResponseCount)
            || 2 * byte.PopCount(_recentErrors) >= Math.Clamp(ResponseCount, 1, RecentResponses);

    /// <summary>
    /// Whether the replica is suspect because connecting has failed. A replica that is merely silent may be serving a slow route.
    /// </summary>
    public bool IsUnreachable => _hasNoConnection && IsSuspect;

    /// <summary>
    /// Whether the replica has not responded since a request that its caller has cancelled, or for longer than a slow route would take.
    /// </summary>
    public bool HasTimedOut =>
        Volatile.Read(ref _timedOutAtResponseCount) == ResponseCount
            || (_hasFailed && Time.GetElapsedTime(Volatile.Read(ref _firstFailedAt)) >= s_maxSlowResponse);

    public bool HasRecentError => _recentErrors != 0;

    /// <summary>Whether each recent response had the status 5xx or 429, or a gRPC status of that kind.</summary>
    public bool HasOnlyServerErrors => byte.PopCount(_recentServerErrors) >= Math.Clamp(ResponseCount, 1, RecentResponses);

    /// <summary>Whether the replica recently responded after a silence, which shows that it was slow rather than hung.</summary>
    public bool ServesSlowRoute =>
        Volatile.Read(ref _slowResponseAt) is not 0 and var respondedAt && Time.GetElapsedTime(respondedAt) < s_slowRouteMemory;

    /// <summary>Whether the replica has responded so recently that its host need not be probed.</summary>
    public bool WasJustSeen => Time.GetElapsedTime(Volatile.Read(ref _seenAt)) < s_justSeenWindow;

    public bool IsSuspect => _hasFailed && Time.GetElapsedTime(Volatile.Read(ref _failedAt)) < s_suspectDuration;

    private TimeProvider Time => time ?? Scheduler.Time;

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

    /// <summary>
    /// Limits a failing replica to its round-robin share. Returns true only if its peers have received, on average, one call each since its
    /// last turn.
    /// </summary>
    public bool TryTakeTurn(IReadOnlyCollection<ReplicaHealth> peers)
    {
        lock (_gate)
        {
            // The sum can decrease when a peer is deregistered.
            var peerCalls = peers.Sum(peer => Volatile.Read(ref peer._calls));
            if (peerCalls >= _peerCallsAtLastTurn && peerCalls < _peerCallsAtLastTurn + peers.Count) return false;
            _peerCallsAtLastTurn = peerCalls;
            return true;
        }
    }

    public void OnResponse(HttpResponseMessage response)
    {
        // A gRPC call that fails immediately has HTTP status 200, and reports its error in the grpc-status header.
        var grpcStatus = response.Headers.NonValidated.TryGetValues("grpc-status", out var status) ? status.ToString() : "0";
        var isError = response.StatusCode >= HttpStatusCode.BadRequest || grpcStatus != "0";
        var isServerError = response.StatusCode is >= HttpStatusCode.InternalServerError or HttpStatusCode.TooManyRequests;
        if (isServerError) Volatile.Write(ref _recoversAtResponseCount, ResponseCount + 1 + RecentResponses);

        // These are the gRPC codes that map to 5xx and 429 (google/rpc/code.proto).
        var isGrpcServerError = grpcStatus is "2" or "4" or "8" or "12" or "13" or "14" or "15";
        lock (_gate)
        {
            _recentErrors = ShiftIn(_recentErrors, isError);
            _recentServerErrors = ShiftIn(_recentServerErrors, isServerError || isGrpcServerError);
        }

        // The replica was suspect although it was reachable, and has now responded, so it was probably just slow.
        if (_hasFailed && !_hasNoConnection) Volatile.Write(ref _slowResponseAt, Time.GetTimestamp());
        Volatile.Write(ref _seenAt, Time.GetTimestamp());
        Interlocked.Increment(ref _responseCount);
        _hasFailed = false;

        static byte ShiftIn(byte bits, bool isSet) => unchecked((byte)((bits << 1) | (isSet ? 1 : 0)));
    }

    /// <summary>Records the cancellation of a request that was sent when the replica had returned this many responses.</summary>
    public void OnTimedOut(long responseCount)
    {
        if (responseCount == ResponseCount) Volatile.Write(ref _timedOutAtResponseCount, responseCount);
    }

    public void MarkSuspect(bool isUnreachable)
    {
        _hasNoConnection = isUnreachable || IsUnreachable;
        var now = Time.GetTimestamp();
        if (!_hasFailed) Volatile.Write(ref _firstFailedAt, now);
        Volatile.Write(ref _failedAt, now);
        _hasFailed = true;
    }

    /// <summary>Opens a TCP connection to the replica.</summary>
    /// <param name="useShortTimeout">Whether to apply the short connect timeout, because another replica can take the request.</param>
    /// <param name="cancellationToken">Stops the attempt.</param>
    public async ValueTask<Stream> ConnectAsync(bool useShortTimeout, CancellationToken cancellationToken)
    {
        _isDirect = true;
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        if (useShortTimeout) timeout.CancelAfter(s_connectTimeout);
        try
        {
            return await OpenAsync(endpoint, timeout.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }
    }

    /// <summary>
    /// Probes with a new connection whether the replica's host is down. Concurrent callers share one probe. Returns false if requests go
    /// through a proxy or the application's own handler, where a direct probe proves nothing.
    /// </summary>
    public Task<bool> IsHostDownAsync()
    {
        if (!_isDirect) return Task.FromResult(false);
        lock (_gate) return _probe = _probe is { IsCompleted: false } ? _probe : ProbeAsync();
    }

    /// <summary>
    /// A refused connection does not count as down, because a server that is shutting down refuses new connections but still finishes its
    /// requests.
    /// </summary>
    private async Task<bool> ProbeAsync()
    {
        try
        {
            await using var connection = await ConnectAsync(useShortTimeout: true, CancellationToken.None).ConfigureAwait(false);
            return false;
        }
        catch (Exception error) when (error is SocketException or IOException)
        {
            return error is SocketException { SocketErrorCode: not SocketError.ConnectionRefused };
        }
    }
}
