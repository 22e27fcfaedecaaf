using System.Diagnostics;
using ActorQuorum.Formats.Generator.Answers;

namespace ActorQuorum.Formats.Generator.Builds;

internal static class Wait
{
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    /// <summary>Repeats a check until it is true. A failed request counts as false.</summary>
    public static async Task UntilAsync(Func<Task<bool>> condition, string description)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        Exception? failure = null;
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < Limit; await timer.WaitForNextTickAsync())
        {
            try
            {
                if (await condition()) return;
            }
            catch (Exception e) when (e is HttpRequestException or GatewayException)
            {
                failure = e;
            }
        }

        throw new TimeoutException($"Not true within {Limit.TotalSeconds} s: {description}.", failure);
    }
}
