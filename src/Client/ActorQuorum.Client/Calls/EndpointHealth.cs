using System.Diagnostics;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Checks an endpoint's connection end to end with a status request, and replaces the connection if the check fails. The session runs it
/// when calls are slow or fail. HTTP/2 pings would not do, because a proxy answers them itself, and a node that is partitioned from its
/// leader still answers them.
/// </summary>
internal sealed class EndpointHealth(Endpoint endpoint)
{
    /// <summary>The timeout of a probe. It doubles after two consecutive failures, in case the handshake is slow.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_resultLifetime = TimeSpan.FromMilliseconds(250);

    private static readonly Metadata s_probe = new() { { IChannel.ProbeHeader, "true" } };

    /// <summary>
    /// Without a valid token, the status request is rejected. With this header, the rejection still shows whether the node has a leader.
    /// </summary>
    private static readonly Metadata s_probeWithLogin = [.. s_probe, .. WatchProtocol.RequireLeader];

    private readonly Lock _gate = new();
    private Task<bool>? _check;
    private long _checkedAt;
    private int _failures;
    private ulong _firstMember;
    private volatile bool _hasSeveralNodes;

    /// <summary>Whether any response has identified a member at this address.</summary>
    public bool KnowsNode => Volatile.Read(ref _firstMember) != 0;

    /// <summary>Whether different members have responded at this address, as they do behind a load balancer.</summary>
    public bool HasSeveralNodes => _hasSeveralNodes;

    /// <summary>Whether the last check failed, and completed after <paramref name="timestamp"/>.</summary>
    public bool HasFailedSince(long timestamp) => Volatile.Read(ref _failures) > 0 && Volatile.Read(ref _checkedAt) > timestamp;

    public void OnResponseFrom(ulong member)
    {
        if (!KnowsNode) Volatile.Write(ref _firstMember, member);
        else if (member != 0 && member != Volatile.Read(ref _firstMember)) _hasSeveralNodes = true;
    }

    /// <summary>Records a status, and returns whether its node can serve requests.</summary>
    public bool OnStatus(StatusResponse status)
    {
        OnResponseFrom(status.Header?.MemberId ?? 0);
        return status.Leader != 0 && !status.Errors.Any(EtcdErrors.IsStarting);
    }

    /// <summary>
    /// Returns whether the connection reaches a node that has a leader. Concurrent callers share one probe, whose result is cached briefly.
    /// It never throws.
    /// </summary>
    public Task<bool> CheckAsync()
    {
        lock (_gate)
        {
            if (_check is null || (_check.IsCompleted && Scheduler.Time.GetElapsedTime(_checkedAt) >= s_resultLifetime))
                _check = Scheduler.Run(RunCheckAsync);
            return _check;
        }
    }

    private async Task<bool> RunCheckAsync()
    {
        // The check is shared, so it belongs to no caller's trace.
        Activity.Current = null;
        var generation = endpoint.Link.Generation;
        var isReady = await ProbeAsync().AnyContext();
        _failures = isReady ? 0 : _failures + 1;
        _checkedAt = Scheduler.Time.GetTimestamp();
        if (isReady) return true;
        endpoint.Link.Replace(generation);
        endpoint.Login?.AbandonSlowAttempt(endpoint.Calls);
        return false;
    }

    private async Task<bool> ProbeAsync()
    {
        try
        {
            var headers = endpoint.Login is null ? s_probe : s_probeWithLogin;
            return OnStatus(await endpoint.ReadStatusAsync(_failures < 2 ? s_timeout : 2 * s_timeout, headers).AnyContext());
        }
        catch (CallFailedException e)
        {
            // A rejection, for example of a missing token, still shows that the node responds.
            return e.IsRejection;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }
}
