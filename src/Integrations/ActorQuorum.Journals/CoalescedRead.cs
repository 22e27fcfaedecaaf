using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals;

/// <summary>
/// Coalesces concurrent linearizable reads of one key range, so that many live queries cost a single request. At most one read is in
/// flight. A caller always waits for a read that starts after its call, which keeps the result linearizable. Callers share the response,
/// and must not modify it.
/// </summary>
internal sealed class CoalescedRead(QuorumStore store, KeyInterval keys)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<(RangeResponse Response, long Revision)>? _nextRead;
    private bool _isReading;

    public Task<(RangeResponse Response, long Revision)> ReadAsync(CancellationToken cancellationToken)
    {
        Task<(RangeResponse, long)> result;
        bool wasReading;
        lock (_gate)
        {
            result = (_nextRead ??= new(Scheduler.ContinueLater)).Task;
            wasReading = _isReading;
            _isReading = true;
        }

        if (!wasReading) Scheduler.Detach(static shared => shared.RunAsync(), this);
        return result.WaitAsync(cancellationToken);
    }

    private async Task RunAsync()
    {
        while (TakeNext() is { } callers)
        {
            try
            {
                callers.SetResult(await store.RangeAsync(keys.ToRequest(0), CancellationToken.None).AnyContext());
            }
            catch (Exception failure)
            {
                callers.SetException(failure);

                // Observe the exception, because all callers may have been cancelled.
                _ = callers.Task.Exception;
            }
        }
    }

    private TaskCompletionSource<(RangeResponse Response, long Revision)>? TakeNext()
    {
        lock (_gate)
        {
            var callers = _nextRead;
            _nextRead = null;
            _isReading = callers is not null;
            return callers;
        }
    }
}
