namespace ActorQuorum.Platform.Turns;

/// <summary>A semaphore at which clients take turns. However many requests one client has queued, another waits for only one.</summary>
/// <remarks>The limits on pending requests and on watch streams bound the queue.</remarks>
internal sealed class Turnstile(int slots)
{
    private static readonly object s_ownProgram = new();

    private readonly Lock _gate = new();
    private readonly Dictionary<object, Queue<TaskCompletionSource>> _waiting = [];

    /// <summary>The keys of <see cref="_waiting"/>, in the order of their turns.</summary>
    private readonly Queue<object> _clients = [];

    private int _free = slots;

    /// <summary>Takes a slot if one is free. Nobody is waiting then.</summary>
    public bool TryEnter()
    {
        lock (_gate)
        {
            if (_free == 0) return false;
            _free--;
            return true;
        }
    }

    /// <exception cref="TimeoutException">The turn has not come within <paramref name="maxWait"/>.</exception>
    public async Task EnterAsync(object? client, TimeSpan maxWait, TimeProvider time, CancellationToken cancellationToken)
    {
        if (Join(client ?? s_ownProgram) is not { } turn) return;
        try
        {
            await turn.Task.WaitAsync(maxWait, time, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            // The slot may have been handed over just now.
            if (!turn.TrySetCanceled(CancellationToken.None)) Leave();
            throw;
        }
    }

    public void Leave()
    {
        lock (_gate)
        {
            while (_clients.TryDequeue(out var client))
            {
                var turns = _waiting[client];
                var isTaken = false;
                while (!isTaken && turns.TryDequeue(out var turn)) isTaken = turn.TrySetResult();
                if (turns.Count > 0) _clients.Enqueue(client);
                else _waiting.Remove(client);
                if (isTaken) return;
            }

            _free++;
        }
    }

    /// <summary>Returns null if a slot was free.</summary>
    private TaskCompletionSource? Join(object client)
    {
        lock (_gate)
        {
            if (TryEnter()) return null;
            if (!_waiting.TryGetValue(client, out var turns))
            {
                _waiting[client] = turns = [];
                _clients.Enqueue(client);
            }

            while (turns.TryPeek(out var oldest) && oldest.Task.IsCanceled) turns.Dequeue();
            var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            turns.Enqueue(turn);
            return turn;
        }
    }
}
