using System.Diagnostics;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>
/// Checks an endpoint's connection from end to end, and replaces it if the check fails. Only an answer from a node with a leader counts,
/// because a proxy answers pings itself, and a node that is cut off answers everything.
/// </summary>
internal sealed class EndpointHealth(Endpoint endpoint)
{
    /// <summary>A probe gets this time. After two failures in a row, it gets twice as much, in case the handshake is slow.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_resultLifetime = TimeSpan.FromMilliseconds(250);

    private static readonly Metadata s_probe = new() { { IChannel.ProbeHeader, "true" } };

    /// <summary>Without a valid token, the status is refused. The node then still says whether it has a leader.</summary>
    private static readonly Metadata s_probeWithLogin = [.. s_probe, .. WatchProtocol.RequireLeader];

    private readonly Lock _gate = new();
    private Task<bool>? _check;
    private long _checkedAt;
    private int _failures;
    private ulong _firstMember;
    private volatile bool _hasSeveralNodes;

    public bool KnowsNode => Volatile.Read(ref _firstMember) != 0;

    /// <summary>Whether different members have answered at this address.</summary>
    public bool HasSeveralNodes => _hasSeveralNodes;

    /// <summary>Whether the last check has failed, and has ended after a timestamp.</summary>
    public bool HasFailedSince(long timestamp) => Volatile.Read(ref _failures) > 0 && Volatile.Read(ref _checkedAt) > timestamp;

    public void OnAnswerFrom(ulong member)
    {
        if (!KnowsNode) Volatile.Write(ref _firstMember, member);
        else if (member != 0 && member != Volatile.Read(ref _firstMember)) _hasSeveralNodes = true;
    }

    /// <summary>Records a status, and returns whether its node can serve requests.</summary>
    public bool OnStatus(StatusResponse status)
    {
        OnAnswerFrom(status.Header?.MemberId ?? 0);
        return status.Leader != 0 && !status.Errors.Any(EtcdErrors.IsStarting);
    }

    /// <summary>Returns whether the connection reaches a node with a leader. All callers share one probe. It never throws.</summary>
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
        Activity.Current = null;
        var generation = endpoint.Link.Generation;
        var isReady = await ProbeAsync().AnyContext();
        _failures = isReady ? 0 : _failures + 1;
        _checkedAt = Scheduler.Time.GetTimestamp();
        if (isReady) return true;
        endpoint.Link.Replace(generation);
        endpoint.Login?.PassOverSlowAttempt(endpoint.Calls);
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
            return e.Failure is CallFailure.Refused or CallFailure.WrongEndpoint;
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
    }
}
