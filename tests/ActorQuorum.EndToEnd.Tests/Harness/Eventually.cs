using ActorQuorum.Client.Calls;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>Polls until a condition is true, retrying failed calls. The deadline is long enough for a busy machine.</summary>
internal static class Eventually
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public static Task HoldsAsync(string what, Func<Task<bool>> condition, Func<string>? describe = null, TimeSpan? within = null) =>
        GetAsync(what, async () => await condition() ? new object() : null, describe, within);

    public static Task HoldsAsync(string what, Func<bool> condition, Func<string>? describe = null) =>
        HoldsAsync(what, () => Task.FromResult(condition()), describe);

    public static async Task<T> GetAsync<T>(string what, Func<Task<T?>> attempt, Func<string>? describe = null, TimeSpan? within = null)
        where T : class
    {
        using var timer = new PeriodicTimer(Pause);
        using var deadline = new CancellationTokenSource(within ?? Timeout);
        var lastError = "";
        while (true)
        {
            try
            {
                if (await attempt() is { } found)
                    return found;
            }
            catch (CallFailedException e)
            {
                lastError = $" The last error was: {e.Message}.";
            }

            try
            {
                await timer.WaitForNextTickAsync(deadline.Token);
            }
            catch (OperationCanceledException)
            {
                throw new TimeoutException(
                    $"Not true within {(within ?? Timeout).TotalSeconds} s: {what}.{lastError} {describe?.Invoke()}");
            }
        }
    }
}
