namespace ActorQuorum.Scheduling;

internal static class TaskTimeouts
{
    /// <summary>Waits for a task for a limited time, and returns whether the task has ended. It does not throw the task's error.</summary>
    public static async Task<bool> EndsWithinAsync(this Task task, TimeSpan timeout, TimeProvider? time = null)
    {
        await task.WaitAsync(timeout, time ?? TimeProvider.System).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
        return task.IsCompleted;
    }
}
