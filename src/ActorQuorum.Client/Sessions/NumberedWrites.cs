using ActorQuorum.Client.Calls;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// Gives each write a number in a write session, so that it is safe to repeat. A server without sessions, such as etcd, gets each write
/// only once.
/// </summary>
internal sealed class NumberedWrites(Session session)
{
    /// <summary>When to ask a cluster without sessions again, because it may have been upgraded.</summary>
    private static readonly TimeSpan s_askAgainAfter = TimeSpan.FromSeconds(5);

    private WriteSession? _numbers;
    private long _refusedAt;

    /// <summary>Null until a write has opened a session.</summary>
    public WriteSession? Numbers => Volatile.Read(ref _numbers);

    public static CallRules GetRules(Deadline deadline, Supervision supervision) =>
        new(Repetition.Numbered, deadline, supervision) { NeedsLeader = true };

    /// <param name="start">Starts one attempt.</param>
    /// <param name="rules">The result of <see cref="GetRules"/>.</param>
    /// <param name="key">The caller's idempotency key, or empty.</param>
    /// <param name="number">The write's number, if the caller has already taken one.</param>
    /// <param name="cancellationToken">Cancels the call. The write may still take effect.</param>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public async Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, ReadOnlyMemory<byte> key = default,
        WriteSession.Write? number = null, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            using var write = number ?? (Numbers ?? await OpenAsync(key.IsEmpty, rules.Deadline, cancellationToken).AnyContext())?.Begin();
            if (write is null)
            {
                // Such a server would ignore the key.
                if (!key.IsEmpty || rules.IsNewMethod) throw UpgradeNeeded();
                var once = CallRules.WriteOnce(rules.Deadline) with { HasEncodedHeader = rules.HasEncodedHeader };
                return await session.CallAsync(start, once, cancellationToken).AnyContext();
            }

            var metadata = new Metadata { { WriteEnvelope.NumberHeader, write.Bytes } };
            if (!key.IsEmpty) metadata.Add(WriteEnvelope.BinaryKeyHeader, key.ToArray());
            try
            {
                return await session.CallAsync((node, options) => start(node, options.WithHeaders(metadata)), rules, cancellationToken)
                    .AnyContext();
            }
            catch (CallFailedException e) when (rules.IsNewMethod && e.LacksMethod)
            {
                throw UpgradeNeeded();
            }
            catch (CallFailedException e) when (e.Message == EtcdErrors.SessionExpired && e.Failure != CallFailure.AnswerLost)
            {
                // The session was idle for too long, and the only attempt had no effect.
                Interlocked.CompareExchange(ref _numbers, null, write.Session);
                number = null;
                rules = rules with { First = null };
            }
        }
    }

    private static CallFailedException UpgradeNeeded() => new(CallFailure.Refused, EtcdErrors.NeedsUpgrade) { Address = "the cluster" };

    /// <summary>Returns null if the cluster has no write sessions.</summary>
    private async Task<WriteSession?> OpenAsync(bool trustsRefusal, Deadline deadline, CancellationToken cancellationToken)
    {
        var refusedAt = Volatile.Read(ref _refusedAt);
        if (trustsRefusal && refusedAt != 0 && Scheduler.Time.GetElapsedTime(refusedAt) < s_askAgainAfter) return null;
        try
        {
            var opened = await session.CallAsync(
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
