using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>The steps of a write that its caller has already taken.</summary>
/// <param name="Number">The write's number, or null if it has none yet.</param>
/// <param name="Node">The endpoint at which the first attempt has begun, or null.</param>
/// <param name="IsSmall">Whether the request is known to be so small that a stuck attempt can get a copy.</param>
internal readonly record struct WriteStart(WriteSession.Write? Number, Endpoint? Node, bool IsSmall);

/// <summary>
/// Sends writes in a write session, and repeats them until their deadline. A server without sessions, such as etcd, gets each write only
/// once.
/// </summary>
internal sealed class RetriedWrites(EndpointGroup endpoints)
{
    public const string NeedsUpgrade = "actorquorum: the request needs a higher feature level; upgrade all members";

    /// <summary>When to ask a cluster without sessions again, because it may have been upgraded.</summary>
    private static readonly TimeSpan s_askAgainAfter = TimeSpan.FromSeconds(5);

    private WriteSession? _session;
    private long _refusedAt;

    /// <summary>Null until a write has opened a session.</summary>
    public WriteSession? Session => Volatile.Read(ref _session);

    /// <param name="start">Starts one attempt.</param>
    /// <param name="key">The caller's idempotency key, or empty.</param>
    /// <param name="deadline">The time limit of all attempts.</param>
    /// <param name="isNewMethod">
    /// Whether the method needs a feature level. A server that lacks either then proves that no attempt has had an effect.
    /// </param>
    /// <param name="begun">The steps that the caller has already taken.</param>
    /// <param name="cancellationToken">Cancels the call. The write may still take effect.</param>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public async Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, ReadOnlyMemory<byte> key, Deadline deadline, bool isNewMethod = false,
        WriteStart begun = default, CancellationToken cancellationToken = default)
    {
        for (; ; begun = new(Number: null, Node: null, begun.IsSmall))
        {
            using var write = begun.Number
                ?? (Session ?? await OpenAsync(key.IsEmpty, deadline, cancellationToken).AnyContext())?.Begin();
            if (write is null)
            {
                // Such a server would ignore the key.
                if (!key.IsEmpty || isNewMethod) throw UpgradeNeeded();
                return await endpoints.CallAsync(start, isWrite: true, deadline.Remaining, cancellationToken).AnyContext();
            }

            var metadata = new Metadata { { WriteEnvelope.NumberHeader, write.Bytes } };
            if (!key.IsEmpty) metadata.Add(WriteEnvelope.BinaryKeyHeader, key.ToArray());
            try
            {
                return await RepeatAsync(
                    (node, options) => start(node, options.WithHeaders(metadata)), deadline, isNewMethod, begun, cancellationToken)
                    .AnyContext();
            }
            catch (CallFailedException e) when (e is { Failure: CallFailure.NotTaken, Message: EtcdErrors.SessionExpired })
            {
                // The session was idle for too long, and the only attempt had no effect.
                Interlocked.CompareExchange(ref _session, null, write.Session);
            }
        }
    }

    private static CallFailedException UpgradeNeeded() => new(CallFailure.Refused, NeedsUpgrade) { Address = "the cluster" };

    /// <summary>Whether an error comes from the state machine, which first checks that no earlier attempt has succeeded.</summary>
    private static bool IsFinal(CallFailedException e) => e.Failure == CallFailure.Refused && e.Status?.StatusCode switch
    {
        StatusCode.NotFound or StatusCode.OutOfRange or StatusCode.Aborted => true,
        StatusCode.FailedPrecondition => e.Message != NeedsUpgrade,

        // Version 0.9 takes a strict append for malformed, in every attempt.
        _ => e.Message is "etcdserver: key not found" or EtcdErrors.Malformed,
    };

    /// <summary>
    /// Whether the server lacks a method. A program that hosts an older release passes the path to its own routes, which can give any
    /// answer.
    /// </summary>
    private static bool IsUnknownMethod(CallFailedException e) => e.Status?.StatusCode == StatusCode.Unimplemented
        || e.Message.Contains("Bad gRPC response. HTTP status code: 4", StringComparison.Ordinal)
        || e.Message.Contains("Bad gRPC response. HTTP status code: 3", StringComparison.Ordinal)
        || e.Message.Contains("Bad gRPC response. Invalid content-type", StringComparison.Ordinal);

    private async Task<T> RepeatAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, Deadline deadline, bool isNewMethod, WriteStart begun,
        CancellationToken cancellationToken)
    {
        CallFailedException? unanswered = null;
        var pauses = new Backoff();
        for (var attempt = 1; ; attempt++)
        {
            TimeSpan pause;
            try
            {
                return await endpoints.CallWatchedAsync(
                    start, isWrite: true, needsLeader: true, deadline, begun.Node, cancellationToken, begun.IsSmall).AnyContext();
            }
            catch (ObjectDisposedException) when (unanswered is not null)
            {
                throw unanswered;
            }
            catch (CallFailedException e) when (isNewMethod && (e.Message == NeedsUpgrade || IsUnknownMethod(e)))
            {
                throw UpgradeNeeded();
            }
            catch (CallFailedException e) when (e.Message == EtcdErrors.SessionExpired)
            {
                throw new CallFailedException(unanswered is null ? CallFailure.NotTaken : CallFailure.AnswerLost, e.Message, e)
                {
                    Address = e.Address,
                };
            }
            catch (CallFailedException e) when (!IsFinal(e) && !e.Message.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal))
            {
                if (e.Failure is CallFailure.Unavailable or CallFailure.AnswerLost) unanswered = e;
                else if (unanswered is null) throw;
                pause = pauses.Next();
                if (deadline.Remaining <= 2 * pause)
                {
                    if (attempt == 1) throw;
                    var reason = $"no answer within {Deadline.Format(deadline.Timeout)}, despite retries (the last one: {e.Message})";
                    throw new CallFailedException(CallFailure.AnswerLost, reason, unanswered)
                    {
                        Address = unanswered.Address,
                    };
                }
            }

            begun = begun with { Node = null };
            await Task.Delay(pause, Scheduler.Time, cancellationToken).AnyContext();
        }
    }

    /// <summary>Returns null if the cluster has no write sessions.</summary>
    private async Task<WriteSession?> OpenAsync(bool trustsRefusal, Deadline deadline, CancellationToken cancellationToken)
    {
        var refusedAt = Volatile.Read(ref _refusedAt);
        if (trustsRefusal && refusedAt != 0 && Scheduler.Time.GetElapsedTime(refusedAt) < s_askAgainAfter) return null;
        try
        {
            var opened = await endpoints.CallWatchedAsync(
                static (node, options) => node.Calls.AsyncUnaryCall(EtcdMethods.OpenSession, null, options, new OpenSessionRequest()),
                isWrite: false, needsLeader: false, deadline, first: null, cancellationToken).AnyContext();

            // Concurrent callers share the session of the first one.
            if (opened.Since > 0 && new WriteSession(opened.Since) is var session)
                return Interlocked.CompareExchange(ref _session, session, null) ?? session;
        }
        catch (CallFailedException e) when (IsUnknownMethod(e))
        {
            // The server is etcd, or an older release.
        }

        Volatile.Write(ref _refusedAt, Scheduler.Time.GetTimestamp());
        return null;
    }
}
