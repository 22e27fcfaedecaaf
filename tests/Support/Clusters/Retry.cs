using System.Diagnostics;

namespace ActorQuorum.Tests.Support;

/// <summary>Retries requests that a healthy cluster may refuse temporarily.</summary>
internal static class Retry
{
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(10);

    /// <summary>Retries a request while it fails with one of the given errors.</summary>
    public static async Task<T> WhileAsync<T>(Func<Task<T>> request, params QuorumError[] errors)
    {
        var clock = Stopwatch.StartNew();
        using var pause = new PeriodicTimer(s_pause);
        while (true)
        {
            try
            {
                return await request().InTime();
            }
            catch (QuorumException e) when (errors.Contains(e.Error) && clock.Elapsed < Eventually.Deadline)
            {
                await pause.WaitForNextTickAsync();
            }
        }
    }
}
