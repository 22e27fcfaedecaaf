using System.Diagnostics;

namespace ActorQuorum.Tests.Support;

/// <summary>Waits, with a deadline, for work on other threads.</summary>
internal static class Eventually
{
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    public static Task ShouldBeAsync(Func<bool> condition, string description) =>
        ShouldBeAsync(() => Task.FromResult(condition()), description);

    public static async Task ShouldBeAsync(Func<Task<bool>> condition, string description)
    {
        var clock = Stopwatch.StartNew();
        using var pollTimer = new PeriodicTimer(TimeSpan.FromMilliseconds(5));
        while (!await condition())
        {
            clock.Elapsed.ShouldBeLessThan(Deadline, $"Not true within {Deadline.TotalSeconds} s: {description}.");
            await pollTimer.WaitForNextTickAsync();
        }
    }

    public static Task<T> InTime<T>(this Task<T> task) => task.WaitAsync(Deadline);

    public static Task InTime(this Task task) => task.WaitAsync(Deadline);
}
