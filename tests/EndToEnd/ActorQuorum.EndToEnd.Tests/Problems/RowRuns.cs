using System.Diagnostics;
using ActorQuorum.EndToEnd.Tests.Problems.Fixtures;

namespace ActorQuorum.EndToEnd.Tests.Problems;

/// <summary>
/// Runs several rows at a time, because they mostly wait, and xUnit would run them one after another. The first test starts all rows of its
/// length. The variable <c>PROBLEMS</c> selects rows, as in <c>PROBLEMS=disk-full,no-space</c>.
/// </summary>
public sealed class RowRuns : IAsyncLifetime, IDisposable
{
    private const int RowsAtOnce = 10;

    private readonly SemaphoreSlim _slots = new(RowsAtOnce);
    private readonly Dictionary<string, Task<TimeSpan>> _runs = [];

    public Task InitializeAsync() => Task.CompletedTask;

    /// <summary>Waits for rows whose tests a filter has left out, so that their nodes stop.</summary>
    public Task DisposeAsync() => Task.WhenAny(Task.WhenAll(_runs.Values));

    public void Dispose() => _slots.Dispose();

    internal static IEnumerable<ProblemRow> Select(bool isLong)
    {
        var names = Environment.GetEnvironmentVariable("PROBLEMS")?.Split(',');
        return ProblemTable.Rows.Where(row => row.IsLong == isLong && names?.Contains(row.Name) != false);
    }

    /// <summary>Waits for a row, and returns its duration.</summary>
    internal Task<TimeSpan> WaitAsync(string name, bool isLong)
    {
        foreach (var row in Select(isLong).Where(row => !_runs.ContainsKey(row.Name))) _runs.Add(row.Name, RunAsync(row));
        return _runs[name];
    }

    private async Task<TimeSpan> RunAsync(ProblemRow row)
    {
        await _slots.WaitAsync();
        try
        {
            var startedAt = Stopwatch.GetTimestamp();
            await using var trial = new Trial(row);
            await Task.Run(trial.RunAsync);
            return Stopwatch.GetElapsedTime(startedAt);
        }
        finally
        {
            _slots.Release();
        }
    }
}
