using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Gives each write a number in a write session, so that it is safe to repeat. A server without sessions, such as etcd, gets each write
/// only once.
/// </summary>
internal sealed class WriteNumbers(Session session)
{
    /// <summary>When to ask a cluster without sessions again, because it may have been upgraded.</summary>
    private static readonly TimeSpan s_askAgainAfter = TimeSpan.FromSeconds(5);

    private WriteSession? _numbers;
    private long _refusedAt;

    /// <summary>Returns null unless a session is open.</summary>
    public WriteSession.Write? TryBegin() => Volatile.Read(ref _numbers)?.Begin();

    /// <summary>Returns null if the write must be sent once, without a number.</summary>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public async ValueTask<WriteSession.Write?> BeginAsync(CallRules rules, CancellationToken cancellationToken)
    {
        var hasKey = rules.IdempotencyKey is not null;
        var write = TryBegin() ?? (await OpenAsync(trustsRefusal: !hasKey, rules.Deadline, cancellationToken).AnyContext())?.Begin();

        // Such a server would ignore the key.
        return write is null && (hasKey || rules.IsNewMethod) ? throw CallFailedException.UpgradeNeeded() : write;
    }

    public void OnExpired(WriteSession.Write write) => Interlocked.CompareExchange(ref _numbers, null, write.Session);

    /// <summary>Returns null if the cluster has no write sessions.</summary>
    private async Task<WriteSession?> OpenAsync(bool trustsRefusal, Deadline deadline, CancellationToken cancellationToken)
    {
        var refusedAt = Volatile.Read(ref _refusedAt);
        if (trustsRefusal && refusedAt != 0 && Scheduler.Time.GetElapsedTime(refusedAt) < s_askAgainAfter) return null;
        try
        {
            var opened = await session.Runner.CallAsync(
                static (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.OpenSession, null, options, new OpenSessionRequest()),
                new(Repetition.Harmless, deadline, Supervision.Copies), cancellationToken).AnyContext();
            if (opened.Since > 0)
            {
                // Concurrent callers share the session of the first one.
                var numbers = new WriteSession(opened.Since);
                return Interlocked.CompareExchange(ref _numbers, numbers, null) ?? numbers;
            }
        }
        catch (CallFailedException e) when (e.LacksMethod)
        {
            // The server is etcd, or an older release.
        }

        Volatile.Write(ref _refusedAt, Scheduler.Time.GetTimestamp());
        return null;
    }
}
