using ActorQuorum.Cli.Invocation;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Journals.Slicing;

namespace ActorQuorum.Cli.Output;

/// <summary>
/// Prints the state, lag and latest problem of each projection (an event handler that builds a read model), for <c>aq journal
/// projections</c>.
/// </summary>
internal static class ProjectionOutput
{
    public static void Print(List<ProjectionReport> reports, OutputFormat format)
    {
        var rows = reports.ConvertAll(Summarize);
        if (format == OutputFormat.Json)
        {
            JsonOutput.Print(rows, row => new()
            {
                ["name"] = row.Name,
                ["tag"] = row.Tag,
                ["state"] = row.State,
                ["offset"] = row.Offset,
                ["lag_seconds"] = row.LagSeconds,
                ["kept_bytes"] = row.KeptBytes,
                ["problem"] = row.Problem,
            });
            return;
        }

        if (format == OutputFormat.Table) Tables.Print(["projection", "events", "state", "lag", "kept"], rows, Cells);
        else rows.ForEach(row => TerminalText.WriteLine(string.Join(", ", Cells(row))));
        foreach (var row in rows.Where(row => row.Problem is not null))
            TerminalText.WriteLine($"{row.Name}: {row.Problem!.ReplaceLineEndings(" ")}");
    }

    /// <summary>Warns if deleted events of a persistence ID are still retained for a projection that has not handled them.</summary>
    public static async Task WarnOfRetainedEventsAsync(JournalRouter router, string persistenceId)
    {
        foreach (var name in await RetainedEvents.ListWaitingAsync(router, persistenceId, default))
        {
            ErrorLine.Write(
                $"The projection '{name}' still needs deleted events of this persistence ID. An export omits these events and an erasure "
                + "removes them, so let the projection catch up before a repair.");
        }
    }

    private static string[] Cells(Row row) =>
        [row.Name, OperatorAdvice.DescribeQuery(row.Tag), row.State, $"{row.LagSeconds} s", Show.Size(row.KeptBytes)];

    private static Row Summarize(ProjectionReport report)
    {
        // A journal can span several clusters, and each stores its own registration of the projection.
        var registrations = report.Clusters;
        var first = registrations.First(registration => registration.Exists);
        var advice = new OperatorAdvice(first.Name, first.Cluster.Keys.Prefix);
        var stopReason = registrations.Select(advice.DescribeStop).FirstOrDefault(text => text is not null);
        var reported = registrations.Select(registration => registration.Problem).FirstOrDefault(text => text.Length > 0);
        if (report.Next is { } failing && reported?.Contains($"offset {failing.Offset}:") == true)
        {
            var what = failing.IsErasureNotice ? "the erasure" : $"event {failing.Event.SequenceNr}";
            reported += $" That offset is {what} of '{failing.PersistenceId}'.";
        }

        // Normally show why the projection is stopped. If the operator stopped it, prefer the problem that the application reported,
        // because that may say more, for example that a cluster was restored from a backup.
        var problem = first is { StopReason: StopReason.ByOperator, IsIdle: true } ? reported ?? stopReason : stopReason ?? reported;
        if (advice.FindDefects(registrations) is { } defects) problem = $"{defects} {problem}".TrimEnd();
        var state = first.StopReason == StopReason.Removed ? "removed"
            : stopReason is null && registrations.Any(registration => registration.HasResumeRequest) ? "moving"
            : registrations.All(registration => registration.IsIdle) ? "stopped"
            : stopReason is not null ? "stopping"
            : "active";
        var offsets = Array.ConvertAll(registrations, registration => registration.Subscription.Positions.Min(slices => slices.Offset));
        var offset = offsets is [var only] ? $"{only}" : $"{new JournalPosition(SliceRange.All, 0, [.. offsets])}";
        var lag = report.Next is { } next ? Math.Max(0, DateTime.UtcNow.Ticks - next.Event.Timestamp) / TimeSpan.TicksPerSecond : 0;
        var keptBytes = registrations.Sum(registration => registration.Counters.KeptBytes);
        return new(first.Name, first.Subscription.Tag, state, offset, lag, keptBytes, problem);
    }

    private sealed record Row(string Name, string? Tag, string State, string Offset, long LagSeconds, long KeptBytes, string? Problem);
}
