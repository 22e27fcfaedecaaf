namespace ActorQuorum.AkkaHosting.Persistence.Access;

/// <summary>
/// A per-key asynchronous queue for the persistence plugins. Operations on the same persistence ID run one at a time in call order, while
/// operations on different IDs run concurrently.
/// </summary>
/// <remarks>The queue has no limit of its own. Akka cancels each operation after <c>circuit-breaker.call-timeout</c>.</remarks>
internal sealed class PersistenceIdQueue
{
    private readonly Dictionary<string, Task> _last = [];

    public async Task<T> RunAsync<T>(string persistenceId, Func<Task<T>> operation)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Task? previous;
        lock (_last)
        {
            _last.TryGetValue(persistenceId, out previous);
            _last[persistenceId] = done.Task;
        }

        try
        {
            if (previous is not null) await previous.ConfigureAwait(false);
            return await operation().ConfigureAwait(false);
        }
        finally
        {
            lock (_last)
            {
                if (_last[persistenceId] == done.Task) _last.Remove(persistenceId);
            }

            done.SetResult();
        }
    }

    /// <summary>Waits for the operations that were started before this call, without delaying later ones.</summary>
    public Task WaitAsync(string persistenceId)
    {
        lock (_last) return _last.GetValueOrDefault(persistenceId, Task.CompletedTask);
    }
}
