using System.Diagnostics;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Accumulates the progress counters of a <see cref="JournalCopy"/>, and reports them about once a second. This class is thread-safe.
/// </summary>
internal sealed class CopyProgressTracker(ILoggingAdapter log, JournalCopyOptions options)
{
    private readonly Lock _gate = new();
    private readonly Stopwatch _sinceReport = Stopwatch.StartNew();

    public JournalCopyProgress Counts { get; private set; } = new();

    /// <summary>
    /// Resets the counters for a restarted copy. The counts of copied items are kept, because those items are only verified again.
    /// </summary>
    public void BeginAgain() => Count(counts => new() { CopiedEvents = counts.CopiedEvents, CopiedSnapshots = counts.CopiedSnapshots });

    public void Count(Func<JournalCopyProgress, JournalCopyProgress> change, bool isLast = false)
    {
        lock (_gate)
        {
            Counts = change(Counts);
            if (!isLast && _sinceReport.Elapsed.TotalSeconds < 1) return;
            _sinceReport.Restart();
            if (options.Progress is { } progress) progress.Report(Counts);
            else log.Info("Copying {0} to {1}: {2}", options.From.Journal, options.To.Journal, Counts);
        }
    }
}
