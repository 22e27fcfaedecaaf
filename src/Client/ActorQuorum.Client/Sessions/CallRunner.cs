using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Streamed;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Client.Sessions;

/// <summary>
/// The retry loop for all calls and streams of a <see cref="Session"/>. For each call, a <see cref="Failover"/> decides the next step
/// (probe an endpoint, send, pause or give up), and this class performs the I/O and reports the result. It also gives each write a sequence
/// number, so that the cluster applies a retried write only once.
/// </summary>
internal sealed class CallRunner(Session session)
{
    /// <summary>More requests would overflow the <see cref="CallStream"/> as unary calls, which slow down all others.</summary>
    public const int MaxRequests = 1000;

    private readonly WriteNumbers _writeNumbers = new(session);
    private readonly RequestLimiter _limiter = new(MaxRequests);

    /// <summary>
    /// Sends a request, with retries and failover, until an endpoint responds. After a cancellation, a write may still take effect.
    /// </summary>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public Task<T> CallAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, CancellationToken cancellationToken = default) =>
        rules.RetryMode == RetryMode.Deduplicated
            ? WriteAsync(start, rules, number: null, cancellationToken)
            : RunAsync(start, rules, renumber: null, cancellationToken);

    /// <summary>
    /// Sends an encoded request. As a fast path, it first uses the multiplexed stream to a recently responsive node, and enters the retry
    /// loop only if that attempt does not succeed.
    /// </summary>
    /// <exception cref="QuorumException">The request has waited too long behind <see cref="MaxRequests"/> others.</exception>
    public async Task<ByteString> CallAsync(RawCall call, CallRules rules, CancellationToken cancellationToken)
    {
        // The wait needs no timer, because the requests ahead have earlier deadlines. A request with little time left is not sent, because
        // it would probably end with an unknown outcome.
        var entering = _limiter.EnterAsync(bypass: default, cancellationToken);
        var hasToWait = !entering.IsCompleted;
        using var permit = await entering.AnyContext();
        if (hasToWait && rules.Deadline.Elapsed > rules.Deadline.Timeout / 2)
        {
            throw new QuorumException(
                QuorumError.Overloaded, $"overloaded: this client has over {MaxRequests} requests in progress; send fewer at a time");
        }

        var isWrite = rules.RetryMode == RetryMode.Deduplicated;
        var epoch = session.Home.Epoch;

        // The fast path needs a recently responsive endpoint with an open stream. A write also needs an open write session for its sequence
        // number, and must have no idempotency key.
        var target = rules.IdempotencyKey is null && session.Responsive is { SmallCalls.HasStream: true } responsive ? responsive : null;
        using var number = isWrite && target is not null ? _writeNumbers.TryBegin() : null;
        var startedCall = isWrite && number is null
            ? null
            : target?.SmallCalls.TryStream(call, number?.Bytes, rules.Deadline.Remaining, cancellationToken);
        if (startedCall is not null)
        {
            using (startedCall.CancelWith(cancellationToken)) await startedCall.Task.AnyContext();
            if (startedCall.Response is { } response && !session.Home.IsForeign(ResponseHeaders.FindClusterId(response, rules)))
            {
                session.OnResponse(target!, rules.NeedsLeader);
                return response;
            }

            rules = rules with { First = target, FirstEpoch = epoch };
        }

        var start = CreateAttemptStarter(call, startedCall);
        return await (isWrite ? WriteAsync(start, rules, number, cancellationToken) : CallAsync(start, rules, cancellationToken))
            .AnyContext();
    }

    /// <summary>
    /// Runs a streaming call without a deadline. When the stream breaks, it is restarted on another endpoint or a new connection.
    /// </summary>
    /// <param name="serve">Makes one attempt, and throws <see cref="CallFailedException"/> to request a retry.</param>
    /// <param name="rules">The rules for <paramref name="serve"/>.</param>
    /// <param name="clock">Measures the timeout.</param>
    /// <param name="cancellationToken">Cancels the probes and pauses.</param>
    /// <exception cref="CallFailedException">A server returned an error, or none responded.</exception>
    public Task<T> StreamAsync<T>(
        Func<StreamAttempt, Task<T>> serve, CallRules rules, TimeProvider clock, CancellationToken cancellationToken)
    {
        var failover = new Failover(rules, session, clock);
        return RunAsync(failover, session.Home.Epoch, AttemptStreamAsync, renumber: null, cancellationToken);

        async Task<T> AttemptStreamAsync(Endpoint endpoint)
        {
            var attempt = new StreamAttempt(endpoint, () => OnStreamEstablished(endpoint, failover));
            try
            {
                if (!rules.AdmitsItself) await session.AdmitAsync(endpoint, rules, cancellationToken).AnyContext();
                return await serve(attempt).AnyContext();
            }
            finally
            {
                attempt.End();
            }
        }
    }

    /// <summary>
    /// Returns a function that starts an attempt. If the fast path has already started one (<paramref name="startedCall"/>), the first use
    /// awaits that instead.
    /// </summary>
    private static Func<Endpoint, CallOptions, AsyncUnaryCall<ByteString>> CreateAttemptStarter(RawCall call, PendingCall? startedCall) =>
        (target, options) => target.SmallCalls.Start(call, Interlocked.Exchange(ref startedCall, null), options);

    /// <summary>
    /// Sends a write with its sequence number. Without write sessions, as with etcd, the write has no number and is retried only if it had
    /// no effect.
    /// </summary>
    private async Task<T> WriteAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, WriteSession.Write? number, CancellationToken token)
    {
        number ??= await _writeNumbers.BeginAsync(rules, token).AnyContext();
        if (number is null) rules = rules with { RetryMode = RetryMode.AfterNoEffect, Supervision = Supervision.None };
        try
        {
            return await RunAsync(number is null ? start : StartWithNumber, rules, RenumberAsync, token).AnyContext();
        }
        finally
        {
            number?.Dispose();
        }

        AsyncUnaryCall<T> StartWithNumber(Endpoint target, CallOptions options)
        {
            var metadata = new Metadata { { WriteEnvelope.NumberHeader, number!.Bytes } };
            if (rules.IdempotencyKey is { } key) metadata.Add(WriteEnvelope.BinaryKeyHeader, key);
            foreach (var header in options.Headers ?? Metadata.Empty) metadata.Add(header);
            return start(target, options.WithHeaders(metadata));
        }

        async Task RenumberAsync()
        {
            _writeNumbers.OnExpired(number!);
            number = await _writeNumbers.BeginAsync(rules, token).AnyContext() ?? throw CallFailedException.UpgradeNeeded();
        }
    }

    /// <summary>
    /// Runs a unary call in the retry loop. <paramref name="renumber"/> gives a write a new sequence number after its write session has
    /// expired.
    /// </summary>
    private Task<T> RunAsync<T>(
        Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, Func<Task>? renumber, CancellationToken cancellationToken)
    {
        var failover = new Failover(rules with { First = rules.First ?? session.Responsive }, session, Scheduler.Time);
        return RunAsync(failover, rules.FirstEpoch ?? session.Home.Epoch, Attempt, renumber, cancellationToken);

        Task<T> Attempt(Endpoint endpoint)
        {
            var attempt = AttemptAsync(endpoint, start, rules, cancellationToken);
            rules = rules with { First = null };
            return attempt;
        }
    }

    private async Task<T> RunAsync<T>(
        Failover failover, ClusterEpoch epoch, Func<Endpoint, Task<T>> attempt, Func<Task>? renumber, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                session.RefreshEndpoints();
                switch (failover.Next())
                {
                    case FailoverStep.Send(var endpoint):
                        try
                        {
                            return await attempt(endpoint).AnyContext();
                        }
                        catch (CallFailedException failure)
                        {
                            failover.OnFailed(endpoint, failure);
                        }

                        break;
                    case FailoverStep.Probe(var endpoint, var timeout):
                        await ProbeAsync(failover, endpoint, timeout, cancellationToken).AnyContext();
                        break;
                    case FailoverStep.Pause(var time):
                        session.Outage = failover.Outage ?? session.Outage;
                        await Task.Delay(time, Scheduler.Time, cancellationToken).AnyContext();
                        break;
                    case FailoverStep.Renumber:
                        await renumber!().AnyContext();
                        break;
                    case FailoverStep.GiveUp(var failure):
                        if (failure.Failure == CallFailure.NoQuorum) session.Outage = failure;
                        throw failure;
                }

                // The epoch ends when the client's cluster (its "home") is replaced or rolled back. If an earlier attempt of a write may
                // have taken effect (InDoubtFailure), do not retry it in a new epoch, where it could not be deduplicated.
                if (failover.InDoubtFailure is null) epoch = session.Home.Epoch;
                else if (epoch.HasEnded) throw failover.InDoubtFailure;
            }
        }
        catch (ObjectDisposedException) when (failover.InDoubtFailure is { } inDoubt)
        {
            // The client was disposed, but the caller must still learn that the write may have taken effect.
            throw inDoubt;
        }
    }

    private async Task<T> AttemptAsync<T>(
        Endpoint endpoint, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, CallRules rules, CancellationToken cancellationToken)
    {
        session.Current = endpoint;
        var generation = endpoint.Link.Generation;
        try
        {
            // Check that the endpoint belongs to the client's cluster, unless it is the preselected First endpoint. The fast path may
            // already have sent the request there, and a failed check would wrongly report it as never sent.
            if (rules.First is null) await AdmitAsync(endpoint, rules, cancellationToken).AnyContext();
            var response = await (rules.Supervision == Supervision.None
                ? endpoint.CallAsync(start, rules.Deadline.Remaining, cancellationToken)
                : new SupervisedAttempt<T>(session, endpoint, start, rules).RunAsync(cancellationToken)).AnyContext();
            if (session.Home.IsForeign(ResponseHeaders.FindClusterId(response, rules)))
                throw ResponseHeaders.FromForeignCluster(endpoint, rules);
            session.OnResponse(endpoint, rules.NeedsLeader);
            return response;
        }
        catch (Exception e) when (e is not CallFailedException { Failure: CallFailure.Rejected })
        {
            session.Demote(endpoint);

            // Start a health check if the request was sent, and either failed or was cancelled with no recent response from the cluster. A
            // slow call checks the endpoint by itself, but one that fails quickly or has a short deadline ends before that.
            var wasSent = e is not CallFailedException { Failure: CallFailure.NotSent };
            if (wasSent && (!session.HasRecentResponse || e is CallFailedException)) _ = endpoint.Health.CheckAsync();

            // A member that lags far behind has a leader, so it passes that check although its requests time out. With a single address,
            // only a new connection can reach another member.
            if (session.Endpoints.Count == 1 && e is CallFailedException { HasTimedOutOnServer: true }) endpoint.Link.Replace(generation);
            throw;
        }
    }

    /// <summary>
    /// Verifies that the endpoint belongs to the client's cluster. If the client switches clusters meanwhile, the attempt fails, because a
    /// write with an unknown outcome must not follow it there.
    /// </summary>
    private async Task AdmitAsync(Endpoint endpoint, CallRules rules, CancellationToken cancellationToken)
    {
        var epoch = session.Home.Epoch;
        await session.AdmitAsync(endpoint, rules, cancellationToken).AnyContext();
        if (epoch.HasEnded) throw endpoint.CreateException(CallFailure.NotSent, ClusterEpoch.EndReason);
    }

    private async Task ProbeAsync(Failover failover, Endpoint endpoint, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var generation = endpoint.Link.Generation;
        try
        {
            var status = await endpoint.ReadStatusAsync(timeout, cancellationToken: cancellationToken).AnyContext();
            failover.OnProbed(endpoint, endpoint.Health.OnStatus(status) ? ProbeResult.Ready : ProbeResult.Leaderless, failure: null);
        }
        catch (CallFailedException e) when (e.Failure is CallFailure.NotSent or CallFailure.ResponseLost)
        {
            session.Demote(endpoint);

            // Replace the connection only if the probe had its full timeout. Near the request's deadline it gets less, and its failure
            // proves little.
            if (timeout >= Session.UsualProbeTimeout) endpoint.Link.Replace(generation);
            var hasTimedOut = e.Status?.StatusCode == StatusCode.DeadlineExceeded;
            failover.OnProbed(endpoint, hasTimedOut ? ProbeResult.TimedOut : ProbeResult.Unreachable, e);
        }
        catch (CallFailedException e) when (e.Code == ErrorCode.OtherCluster)
        {
            session.Demote(endpoint);
            endpoint.Link.Replace(generation);
            failover.OnProbed(endpoint, ProbeResult.Unreachable, e);
        }
        catch (CallFailedException e)
        {
            // The node responds, and the call itself will report any rejection.
            failover.OnProbed(endpoint, e.Failure == CallFailure.NotAccepted ? ProbeResult.Leaderless : ProbeResult.Ready, failure: null);
        }
        catch (OperationCanceledException)
        {
            session.Demote(endpoint);
            throw;
        }
    }

    private void OnStreamEstablished(Endpoint endpoint, Failover failover)
    {
        failover.OnProgress();
        session.Outage = null;
        if (session.IsSearching) session.OnResponse(endpoint, needsLeader: false);
    }
}
