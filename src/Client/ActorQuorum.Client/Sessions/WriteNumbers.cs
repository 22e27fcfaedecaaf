using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Opens the client's <see cref="WriteSession"/> on demand, and gives each write a sequence number in it, so that the cluster can
/// deduplicate retries. With a server that has no write sessions, such as etcd, writes get no number and are not retried after an unknown
/// outcome.
/// </summary>
internal sealed class WriteNumbers(Session session)
{
    /// <summary>
    /// How long to remember that a cluster has no write sessions. It is asked again afterwards, because it may have been upgraded.
    /// </summary>
    private static readonly TimeSpan s_reprobeInterval = TimeSpan.FromSeconds(5);

    private WriteSession? _writeSession;
    private MonotonicTimestamp _unsupportedAt;

    /// <summary>Numbers a write if a write session is already open, and otherwise returns null.</summary>
    public WriteSession.Write? TryBegin() => Volatile.Read(ref _writeSession)?.Begin();

    /// <summary>Numbers a write, opening a write session if necessary. Returns null if the server has no write sessions.</summary>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public async ValueTask<WriteSession.Write?> BeginAsync(CallRules rules, CancellationToken cancellationToken)
    {
        var hasKey = rules.IdempotencyKey is not null;
        var write = TryBegin() ?? (await OpenAsync(usesCachedResult: !hasKey, rules.Deadline, cancellationToken).AnyContext())?.Begin();

        // A server without write sessions would silently ignore the idempotency key, and lacks the newer methods.
        return write is null && (hasKey || rules.IsNewMethod) ? throw CallFailedException.UpgradeNeeded() : write;
    }

    public void OnExpired(WriteSession.Write write) => Interlocked.CompareExchange(ref _writeSession, null, write.Session);

    /// <summary>Opens a write session, or returns null if the cluster does not support them.</summary>
    private async Task<WriteSession?> OpenAsync(bool usesCachedResult, Deadline deadline, CancellationToken cancellationToken)
    {
        if (usesCachedResult && _unsupportedAt.IsWithin(s_reprobeInterval)) return null;
        try
        {
            var opened = await session.Runner.CallAsync(
                static (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.OpenSession, null, options, new OpenSessionRequest()),
                new(RetryMode.Idempotent, deadline, Supervision.Hedges), cancellationToken).AnyContext();

            // Since is the committed log index at which the session starts, or 0 if the cluster cannot open sessions.
            if (opened.Since > 0)
            {
                // Concurrent callers share the session of the first one.
                var writeSession = new WriteSession(opened.Since);
                return Interlocked.CompareExchange(ref _writeSession, writeSession, null) ?? writeSession;
            }
        }
        catch (CallFailedException e) when (e.LacksMethod)
        {
            // The server is etcd.
        }

        _unsupportedAt.SetToNow();
        return null;
    }
}
