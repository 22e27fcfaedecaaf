using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Grpc.Core;

namespace ActorQuorum.Client.Calls;

/// <summary>Watches over a call that is safe to repeat, and moves it if its node hangs or has lost its leader.</summary>
/// <remarks>
/// If the call's endpoint fails its check while another one passes, the call is abandoned. If it passes, the call may still be stuck,
/// because the check can have reached another node behind the same address. Or the call is merely slow. So it keeps running, a copy is
/// sent beside it, and the first answer counts. A large request or response gets no copy, which would take half of a slow link.
/// </remarks>
internal static class WatchedCalls
{
    private const int MaxCopies = 2;

    /// <summary>At an address that is not known to have several nodes, a copy waits for this share of the timeout.</summary>
    private const double DoubtfulCopyAfter = 0.2;

    /// <summary>After this time without an answer, the checks begin.</summary>
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(1);

    /// <summary>An abandoned read begins again at another node. An abandoned write fails, because it may have had an effect.</summary>
    /// <remarks><paramref name="first"/> is the endpoint at which the first attempt has already begun, or null.</remarks>
    public static async Task<T> CallWatchedAsync<T>(
        this EndpointGroup endpoints, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite, bool needsLeader,
        Deadline deadline, Endpoint? first, CancellationToken cancellationToken, bool isSmall = true)
    {
        for (; ; first = null)
        {
            using var abandon = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var watched = new WatchedCall<T>(endpoints, start, isWrite, needsLeader, deadline, abandon);
            var call = watched.SendAsync(first);
            await WaitAsync(call, s_patience).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                return await (call.IsCompleted ? call : watched.SuperviseAsync(call, isSmall ? MaxCopies : 0)).AnyContext();
            }
            catch (OperationCanceledException e)
            {
                // The exception must name the caller's token, and not the linked one.
                cancellationToken.ThrowIfCancellationRequested();
                if (!isWrite && abandon.IsCancellationRequested) continue;
                throw watched.Unanswered("the node hangs, or has no leader", e);
            }
        }
    }

    private static Task WaitAsync(Task task, TimeSpan limit) => task.WaitAsync(limit, Scheduler.Time, CancellationToken.None);

    private sealed class WatchedCall<T>(
        EndpointGroup endpoints, Func<Endpoint, CallOptions, AsyncUnaryCall<T>> start, bool isWrite, bool needsLeader, Deadline deadline,
        CancellationTokenSource abandon)
    {
        // These describe the newest attempt.
        private volatile Endpoint? _endpoint;
        private int _generation;
        private bool _knewNode;
        private volatile AsyncUnaryCall<T>? _call;

        private bool IsResponseArriving => _call?.ResponseHeadersAsync.IsCompletedSuccessfully == true;

        public Task<T> SendAsync(Endpoint? first) =>
            endpoints.CallAsync(StartAttempt, isWrite, needsLeader, deadline.Remaining, first, abandon.Token);

        public CallFailedException Unanswered(string message, Exception cause) =>
            new(CallFailure.AnswerLost, message, cause) { Address = _endpoint?.Address };

        public async Task<T> SuperviseAsync(Task<T> original, int maxCopies)
        {
            List<Task<T>> calls = [original];
            var ended = Task.WhenAny(calls);
            var pauses = new Backoff();
            while (!ended.IsCompleted)
            {
                var endpoint = _endpoint;
                var pause = pauses.Next();
                if (endpoint is not null && await CheckAsync(endpoint, ended).AnyContext())
                {
                    if (calls.Count > maxCopies || IsResponseArriving || !MayReachAnotherNode(endpoint))
                    {
                        pause = s_patience;
                    }
                    else if (endpoints.TryBeginCopy())
                    {
                        calls.Add(SendCopyAsync(endpoint, original));
                        ended = Task.WhenAny(calls);
                        pause = s_patience;
                    }
                }

                await WaitAsync(ended, pause).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            }

            await abandon.SignalAsync().AnyContext();
            await ((Task)Task.WhenAll(calls)).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                return await (await ended.AnyContext()).AnyContext();
            }
            catch (Exception e) when (isWrite && calls.Count > 1 && e is CallFailedException or ObjectDisposedException)
            {
                // The error says nothing about the other copies.
                throw Unanswered(e.Message, e);
            }
        }

        private AsyncUnaryCall<T> StartAttempt(Endpoint endpoint, CallOptions options)
        {
            _generation = endpoint.Link.Generation;
            _knewNode = endpoint.Health.KnowsNode;
            _endpoint = endpoint;
            var call = start(endpoint, options);
            _call = call;
            return call;
        }

        /// <summary>Returns whether the endpoint is ready, while the call still waits. Abandons the call if only others are.</summary>
        private async Task<bool> CheckAsync(Endpoint endpoint, Task ended)
        {
            var own = endpoint.Health.CheckAsync();
            if (await Task.WhenAny(ended, own).AnyContext() == ended) return false;
            if (await own.AnyContext()) return true;
            var others = Task.WhenAll(endpoints.Endpoints.Where(other => other != endpoint).Select(other => other.Health.CheckAsync()));
            if (await Task.WhenAny(ended, others).AnyContext() == others && (await others.AnyContext()).Contains(true))
                await abandon.SignalAsync().AnyContext();
            return false;
        }

        private bool MayReachAnotherNode(Endpoint endpoint)
        {
            var isInDoubt = !_knewNode || _generation != endpoint.Link.Generation;
            var hasWaited = deadline.Remaining <= deadline.Timeout * (1 - DoubtfulCopyAfter);
            return endpoint.Health.HasSeveralNodes || (isInDoubt && hasWaited);
        }

        private async Task<T> SendCopyAsync(Endpoint endpoint, Task<T> original)
        {
            try
            {
                endpoint.Login?.PassOverSlowAttempt(endpoint.Calls);
                return await SendAsync(endpoint).AnyContext();
            }
            catch (CallFailedException e) when (IsDueToOriginal(e))
            {
                return await original.AnyContext();
            }
            finally
            {
                endpoints.EndCopy();
            }
        }

        /// <summary>Whether the original may have taken the room for this call, or a result that was too large to keep.</summary>
        private static bool IsDueToOriginal(CallFailedException e) =>
            e.Status?.StatusCode == StatusCode.ResourceExhausted || e.Message.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal);
    }
}
