namespace ActorQuorum.Cli.Bench;

/// <summary>Shows the progress of a benchmark in one line on standard error, but only on a terminal.</summary>
internal sealed class LoadProgress(TextWriter terminal, bool isShown)
{
    private const string EraseLine = "\r\e[2K";

    private TimeSpan _lastTime;
    private long _lastCount;

    public void ShowMessage(string text)
    {
        if (isShown) terminal.Write(EraseLine + text + " ...");
    }

    public void Show(TimeSpan elapsed, LoadCounts counts, int openConnections)
    {
        if (!isShown) return;
        var all = counts.GetAllLatencies();
        var rate = (all.Count - _lastCount) / Math.Max(0.001, (elapsed - _lastTime).TotalSeconds);
        _lastTime = elapsed;
        _lastCount = all.Count;
        terminal.Write($"{EraseLine}{elapsed.TotalSeconds,5:0.0} s  {rate,8:N0}/s  p50 {Show(all, 0.5)}  p99 {Show(all, 0.99)}  "
            + $"max {LoadReport.FormatTime(all.MaxMicroseconds)}  {counts.Errors:N0} errors  {openConnections} connections");
    }

    public void End()
    {
        if (isShown) terminal.Write(EraseLine);
    }

    private static string Show(LatencyHistogram latencies, double fraction) => LoadReport.FormatTime(latencies.Percentile(fraction));
}
