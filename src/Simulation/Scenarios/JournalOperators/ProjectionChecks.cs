using System.Globalization;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Querying;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using ActorQuorum.TestKit;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// Runs two projections in <see cref="JournalOperatorRun"/> and checks that neither misses an event. The first uses the library's
/// projection runner, with a changing number of overlapping workers, and writes to a store that is never restored. The second is
/// hand-written as the documentation advises: it tracks its own offset and discards its partial batch after an error.
/// </summary>
internal sealed class ProjectionChecks
{
    private const string Results = "results";
    private const string Offsets = $"{ProjectionSettings.Root}sum/offsets/";
    private const int ManualBatchSize = 5;

    private static readonly TimeSpan s_maxRunTime = TimeSpan.FromSeconds(2);

    private readonly OperatorRunContext _context;
    private readonly QuorumStore _store;
    private readonly HashSet<string> _manualSeen = [];
    private string _manualOffset = "0";
    private bool _mustRebuild;

    public ProjectionChecks(OperatorRunContext context)
    {
        _context = context;
        context.Network.Clusters[Results] = context.Network.Create();
        _store = context.Network.Open(Results);
    }

    /// <summary>
    /// Reports the first projection's progress to each journal cluster, which keeps deleted events until the projection has handled them.
    /// Also resumes the projection if an import or a restore has halted it.
    /// </summary>
    public async Task ReportAsync()
    {
        var projection = CreateSettings();
        var admin = new ProjectionAdmin(projection.Journal);
        var all = await admin.ReadAsync(projection.Name, default);

        // Without a target, a stopped projection continues where it stopped.
        if (all.Any(registration => registration.StopReason != StopReason.None || registration.HasResumeRequest))
            await admin.RequestResumeAsync(projection.Name, target: null, default);
        for (var cluster = 0; cluster < all.Length; cluster++)
        {
            var poller = new RegistrationPoller(projection, cluster);
            poller.Poll(await ProjectionCoordination.OpenAsync(projection, default), isReporter: true, default);
            await poller.CurrentPoll;
        }
    }

    public async Task RunWorkersAsync()
    {
        if (_mustRebuild) await RebuildAsync();
        var projection = CreateSettings();
        var count = 1 + (int)_context.Random.Below(4);
        var workers = Enumerable.Range(0, count).Where(_ => _context.IsEnding || !_context.Random.OneIn(4))
            .Select(worker => new ProjectionWorker(projection, Offsets, SliceRange.ForWorker(worker, count))).ToList();
        var runTime = _context.IsEnding ? s_maxRunTime : _context.Random.Below(s_maxRunTime);
        using var stop = new CancellationTokenSource(runTime, Scheduler.Time);
        await Task.WhenAll(workers.Select(worker => worker.RunAsync(stop.Token, stop.Token)));
    }

    public async Task RunManualProjectionAsync()
    {
        var queries = new MultiClusterQueries(_context.Connect().Journal, IsLive: !_context.IsEnding);
        using var stop = new CancellationTokenSource(_context.IsEnding ? Timeout.InfiniteTimeSpan : s_maxRunTime, Scheduler.Time);
        List<FoundEvent> batch = [];
        var hasEvents = false;
        try
        {
            await foreach (var page in queries.ByTagAsync(null, JournalPosition.Parse(_manualOffset)!, stop.Token))
            {
                hasEvents = true;
                batch.AddRange(page);
                while (batch.Count >= ManualBatchSize) Store(ManualBatchSize);
            }

            if (batch.Count > 0) Store(batch.Count);
        }
        catch (UnknownOffsetException unknown) when (!hasEvents)
        {
            // A restore has invalidated the stored offset. Continue from the offset that the exception suggests, or rebuild from the start.
            _manualOffset = unknown.ResumeText ?? "0";
            if (unknown.ResumeText is null) _manualSeen.Clear();
        }
        catch (UnknownOffsetException unknown) when (unknown is { ResumeOffset: 0, ResumeText: { } text })
        {
            // The query failed midway. The suggested offset must not skip an event of the partial batch, which is discarded.
            var resume = JournalPosition.Parse(text)!;
            var skipsEvent = batch.Exists(found => found.Offset <= resume.GetOffset(found.ClusterIndex));
            Require(!skipsEvent, "ProjectionsMissNothing", $"the advice to continue from {text} skips an event that is not stored");
            _manualOffset = text;
        }

        void Store(int count)
        {
            _manualSeen.UnionWith(batch.Take(count).Select(GetName));
            _manualOffset = batch[count - 1].OffsetText;
            batch.RemoveRange(0, count);
        }
    }

    /// <summary>Describes an event that a projection has not yet handled, or returns null if both have caught up.</summary>
    public async Task<string?> FindMissingAsync()
    {
        var results = await _store.ReadAllAsync(StoreRange.StartingWith(Results)).ToListAsync();

        // A key with a version above 1 was written twice, so its event was handled twice. That is allowed after a restore, which can bring
        // back events that an earlier restore lost.
        var repeated = _context.Ledger.Restores > 0 ? null : results.Find(entry => entry.Version > 1);
        Require(repeated is null, "ProjectionsCountOnce", $"the runner has stored {repeated?.Key} twice");
        var seen = results.Select(entry => entry.Key.ToString()).ToHashSet();
        await foreach (var page in new MultiClusterQueries(_context.Connect().Journal, IsLive: false).ByTagAsync(
            null, JournalPosition.Start))
        {
            foreach (var name in page.Where(found => !_context.Ledger.Resurrected.Contains(GetSerial(found))).Select(GetName))
            {
                if (!seen.Contains(name)) return $"the runner lacks {name}";
                if (!_manualSeen.Contains(name)) return $"the projection by hand lacks {name}";
            }
        }

        // Without a restore, the runner must also have handled the events that actors have since deleted (Untouched includes them), and the
        // journal must have released those events.
        if (_context.Ledger.Restores > 0) return null;
        var serials = seen.Select(name => int.Parse(name.Split('/')[^1], CultureInfo.InvariantCulture));
        if (_context.Ledger.Untouched.Except(serials).ToList() is [var deleted, ..]) return $"the runner lacks the deleted event {deleted}";
        var registrations = await new ProjectionAdmin(_context.Connect().Journal).ReadAsync("sum", default);
        return registrations.Any(registration => registration.Counters.KeptBytes > 0) ? "handled events are still kept" : null;
    }

    private ProjectionSettings CreateSettings() => new("sum", _context.Connect().Journal, _store, Tag: null, HandleAsync)
    {
        BatchSize = 1 + (int)_context.Random.Below(4), ContinuesAfterRestore = true, MaxBackoff = TimeSpan.FromMilliseconds(400),
        Failed = OnFailed,
    };

    private static string GetName(FoundEvent found) =>
        $"{Results}/{found.ClusterIndex}/{found.Offset}/{GetSerial(found)}";

    private static int GetSerial(FoundEvent found) => BitConverter.ToInt32(found.Event.Payload.Bytes);

    private Task HandleAsync(HandlerCall call)
    {
        if (!_context.IsEnding && _context.Random.OneIn(20))
            throw new QuorumException(QuorumError.ProcessorFailed, "the handler fails");
        foreach (var found in call.Events) call.Writes.Put(GetName(found), "");
        return Task.CompletedTask;
    }

    private void OnFailed(ProjectionProblem problem)
    {
        var error = problem.Cause!;
        Require(error is QuorumException or UnknownOffsetException, "NoUnexpectedError", $"a worker has failed: {error}");
        _context.Trace($"a worker fails: {problem.Text}");
        _mustRebuild |= error.InnerException is UnknownOffsetException;
    }

    /// <summary>
    /// Deletes the read model together with the offsets. Workers that are still running can then no longer commit, because the offset keys
    /// that they have claimed no longer exist.
    /// </summary>
    private async Task RebuildAsync()
    {
        Require(_context.Ledger.Restores > 0, "ProjectionsMissNothing", $"the runner asks for a rebuild without a restore");
        _mustRebuild = false;
        await _store.DeleteAsync(StoreRange.All);
    }
}
