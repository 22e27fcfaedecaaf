using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using ActorQuorum.Scheduling;

namespace ActorQuorum.AspNetCore.Discovery;

/// <summary>
/// The health of each replica that this application calls through service discovery. All HTTP clients share it, so that
/// <see cref="ReplicaHandler"/> can set aside replicas that cannot be reached or do not respond (passive health checking).
/// </summary>
internal sealed class ReplicaHealthTable
{
    /// <summary>The table is cleared at this size, so that the addresses of former replicas do not accumulate.</summary>
    private const int MaxAddresses = 10_000;

    private readonly ConcurrentDictionary<DnsEndPoint, ReplicaHealth> _addresses = [];

    /// <summary>Replaces the clock in tests.</summary>
    public TimeProvider? Time { get; init; }

    /// <summary>
    /// Returns the replicas that get no requests for now: those to which a connection has failed, and those that have timed out. A slow
    /// route times out on every replica, so timeouts set aside at most half of the replicas.
    /// </summary>
    public static HashSet<ReplicaHealth> FindSetAside(IReadOnlyCollection<ReplicaHealth> replicas)
    {
        var timedOut = replicas.Where(replica => replica.HasTimedOut).OrderByDescending(replica => replica.TimedOutAt);
        return [.. replicas.Where(replica => replica.IsUnreachable), .. timedOut.Take(replicas.Count / 2)];
    }

    public ReplicaHealth Of(Uri url)
    {
        var endpoint = new DnsEndPoint(url.IdnHost, url.Port);
        if (_addresses.TryGetValue(endpoint, out var known)) return known;
        if (_addresses.Count >= MaxAddresses) _addresses.Clear();
        return _addresses.GetOrAdd(endpoint, new ReplicaHealth(endpoint, Time));
    }
}

/// <summary>The observed health of one replica (a host and a port). This class is thread-safe.</summary>
/// <remarks>Any response is a sign of health. Its status is left to the application and its resilience handler.</remarks>
internal sealed class ReplicaHealth(DnsEndPoint endpoint, TimeProvider? time)
{
    private const long Never = long.MinValue;

    /// <summary>Allows for one TCP retransmission of a lost handshake, which occurs after a second.</summary>
    private static readonly TimeSpan s_connectTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long a failure counts. This equals the default TTL, for which a crashed replica remains registered.</summary>
    private static readonly TimeSpan s_setAsideTime = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan s_justSeenWindow = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private long _responseCount;
    private long _respondedAt = Never;
    private long _connectionFailedAt = Never;
    private long _timedOutAt = Never;

    /// <summary>
    /// Whether a connection was opened through <see cref="ConnectAsync"/>, which shows that no proxy or custom handler is in between.
    /// </summary>
    private volatile bool _isDirect;
    private Task<bool>? _probe;

    public long ResponseCount => Volatile.Read(ref _responseCount);

    public bool IsUnreachable => IsWithin(s_setAsideTime, Volatile.Read(ref _connectionFailedAt));

    /// <summary>Whether a caller has recently given up a request, and the replica has not responded since that request was sent.</summary>
    public bool HasTimedOut => IsWithin(s_setAsideTime, TimedOutAt);

    public long TimedOutAt => Volatile.Read(ref _timedOutAt);

    /// <summary>Whether the replica has responded so recently that its host need not be probed.</summary>
    public bool WasJustSeen => IsWithin(s_justSeenWindow, Volatile.Read(ref _respondedAt));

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

    public void OnResponse()
    {
        Interlocked.Increment(ref _responseCount);
        Volatile.Write(ref _respondedAt, Time.GetTimestamp());
        Volatile.Write(ref _connectionFailedAt, Never);
        Volatile.Write(ref _timedOutAt, Never);
    }

    public void OnConnectionFailed() => Volatile.Write(ref _connectionFailedAt, Time.GetTimestamp());

    /// <summary>Records the cancellation of a request that was sent when the replica had returned this many responses.</summary>
    public void OnTimedOut(long responseCount)
    {
        if (responseCount == ResponseCount) Volatile.Write(ref _timedOutAt, Time.GetTimestamp());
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

    private bool IsWithin(TimeSpan period, long timestamp) => timestamp != Never && Time.GetElapsedTime(timestamp) < period;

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
