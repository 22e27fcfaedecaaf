using System.Text.RegularExpressions;
using ActorQuorum.Client.Calls;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>Polls until a condition is true. A failed call fails the test, unless its node is not ready yet.</summary>
internal static class Poll
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    public static Task UntilAsync(
        string what, Func<Task<bool>> condition, Func<string>? describe = null, TimeSpan? within = null, TimeSpan? pause = null) =>
        GetAsync(what, async () => await condition() ? new object() : null, describe, within, pause: pause);

    public static Task UntilAsync(string what, Func<bool> condition, Func<string>? describe = null) =>
        UntilAsync(what, () => Task.FromResult(condition()), describe);

    /// <summary>Whether there is no connection, no leader, or no answer in time. A refusal or an internal error does not count.</summary>
    public static bool IsNotReady(CallFailedException error) =>
        error.Failure == CallFailure.NotSent || error.Status?.StatusCode is StatusCode.Unavailable or StatusCode.DeadlineExceeded;

    /// <summary>Whether a probe has succeeded. If not, its errors must match the pattern <paramref name="notReady"/>.</summary>
    public static bool IsReady(CliProcess probe, string notReady)
    {
        if (probe.ExitCode != 0) probe.Errors.ShouldMatch(notReady);
        return probe.ExitCode == 0;
    }

    /// <summary>Also waits through the refusals that match the regular expression <paramref name="alsoWhile"/>.</summary>
    public static async Task<T> GetAsync<T>(
        string what, Func<Task<T?>> attempt, Func<string>? describe = null, TimeSpan? within = null, string? alsoWhile = null,
        TimeSpan? pause = null)
        where T : class
    {
        using var timer = new PeriodicTimer(pause ?? Pause);
        using var deadline = new CancellationTokenSource(within ?? Timeout);
        var lastError = "";
        while (true)
        {
            try
            {
                if (await attempt() is { } found)
                    return found;
            }
            catch (CallFailedException e) when (IsNotReady(e) || (alsoWhile is not null && Regex.IsMatch(e.Message, alsoWhile)))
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
