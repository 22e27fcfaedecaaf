using ActorQuorum.TestKit;
using static ActorQuorum.TestKit.Programs.EventLedger;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>Counts of the operations that one <see cref="JournalOperatorRun"/> exercised, for coverage reports.</summary>
internal readonly record struct OperatorCounts(
    int Events, int Recoveries, int Erasures, int Imports, int AddedClusters, int Restores, int JournalCopies);

/// <summary>
/// A seeded simulation that tests the Akka.Persistence plugins against administrative commands. Persistent actors with snapshots compete
/// for a few persistence IDs, while two simulated operators erase, import, add clusters and restore backups in random order.
/// </summary>
/// <remarks>
/// A recovery must either fail or return a state that the ID really had, and that state must be the latest unless an operator discarded it.
/// At the end the operators apply the documented remedies, after which every ID must work and the projections must catch up.
/// </remarks>
internal sealed class JournalOperatorRun
{
    private const int MaxRounds = 20;

    private static readonly TimeSpan s_actorPause = TimeSpan.FromMilliseconds(120);
    private static readonly TimeSpan s_operatorPause = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan s_maxShutdownTime = TimeSpan.FromSeconds(200);

    private readonly SimulationOptions _options;
    private readonly OperatorRunContext _context;
    private readonly PersistenceIdOperator _idOperator;
    private readonly ClusterOperator _clusterOperator;
    private readonly ProjectionChecks _projections;

    /// <summary>Uses only the seed, the duration and the trace of the options.</summary>
    public JournalOperatorRun(SimulationOptions options)
    {
        _options = options;
        _context = new(options);
        _context.Clock.WriteTraceTo(options.Trace);
        _idOperator = new(_context);
        _clusterOperator = new(_context);
        _projections = new(_context);
    }

    public ulong TraceHash => _context.Clock.TraceHash;

    public OperatorCounts Counts => new(
        _context.Ledger.Events, _context.Ledger.Recoveries, _idOperator.Erasures, _idOperator.Imports, _clusterOperator.AddedClusters,
        _context.Ledger.Restores, _clusterOperator.JournalCopies);

    /// <exception cref="GuaranteeViolationException">The journal violated a guarantee.</exception>
    public void Execute()
    {
        _context.Network.HasFaults = false;

        // Register the projection before any event is written, so that the journal keeps deleted events until it has handled them.
        _context.Start("registration", _projections.ReportAsync);
        RunToEnd();
        _context.Network.HasFaults = true;
        _context.Repeat("reporter", s_operatorPause, _projections.ReportAsync);
        for (var process = 1; process <= 2; process++)
        {
            var program = _context.Connect();
            foreach (var id in _context.Ids) StartActor($"actor {process} of '{id}'", program, id, isRare: process == 2);
            _context.Repeat($"workers {process}", s_actorPause, _projections.RunWorkersAsync);
        }

        _context.Repeat("projection by hand", s_actorPause, _projections.RunManualProjectionAsync);
        _context.Repeat("operator of ids", s_operatorPause * (1 + _context.Random.Below(4)), _idOperator.ActAsync);
        _context.Repeat("operator of clusters", s_operatorPause, _clusterOperator.ActAsync);
        _context.Clock.RunFor(_options.Duration);
        _context.IsEnding = true;
        _context.Network.HasFaults = false;
        RunToEnd();
        _context.Start("the end", EndAsync);
        RunToEnd();
        _context.ThrowIfRanOnOtherThread();
    }

    /// <summary>
    /// Starts an actor that randomly recovers, saves a snapshot or persists. With <paramref name="isRare"/> it idles for long periods, so
    /// that an operator's command can make its in-memory state stale.
    /// </summary>
    private void StartActor(string name, PluginProcess program, string id, bool isRare)
    {
        SimulatedActor? actor = null;
        _context.Repeat(name, isRare ? 10 * s_actorPause : s_actorPause, async () =>
        {
            var expectation = _context.Ledger.Expect(id);
            if (actor is not { } running || _context.Random.OneIn(8))
            {
                actor = null;
                actor = await SimulatedActor.RecoverAsync(program, id);
                _context.Trace($"{name} recovers [{string.Join(' ', actor.State)}]");
                _context.Ledger.Check(expectation, actor.State, "a recovery");
            }
            else if (running.State.Length > 0 && _context.Random.OneIn(4))
            {
                var keepsAllEvents = _context.Random.OneIn(3);
                await running.SnapshotAsync(keptEvents: keepsAllEvents ? null : (int)_context.Random.Below(3));
                _context.Trace($"{name} has saved a snapshot at {running.State.Length}");
            }
            else
            {
                // The actor is set to null during the write, so that it recovers at its next step if the write fails.
                var next = _context.Ledger.Extend(running.State);
                if (_context.Random.OneIn(3)) next = _context.Ledger.Extend(next);
                actor = null;
                await running.PersistAsync(next);
                actor = running;
                _context.Trace($"{name} has stored {next[^1]} as event {next.Length}");
                _context.Ledger.OnAcknowledged(expectation, next);
            }
        });
    }

    /// <summary>
    /// The final phase: finishes interrupted commands, erases each persistence ID that cannot recover, and waits for the projections.
    /// </summary>
    private async Task EndAsync()
    {
        await _clusterOperator.FinishAsync();
        foreach (var id in _context.Ids)
        {
            if (await _context.TryAsync("the last recovery", () => UseAsync(id))) continue;
            var hasReason = _context.Ledger.Restores > 0 || _idOperator.Unfinished.Contains(id);
            Require(hasReason, "RecoveriesWork", $"'{id}' cannot recover, without a restore or an interrupted command");
            await _idOperator.EraseAsync(id);
            await UseAsync(id);
        }

        for (var round = 0; await _projections.FindMissingAsync() is { } missing; round++)
        {
            Require(round < MaxRounds, "ProjectionsMissNothing", $"{missing}");
            await _projections.ReportAsync();
            await Task.WhenAll(
                _projections.RunWorkersAsync(), _context.TryAsync("projection by hand", _projections.RunManualProjectionAsync));
        }
    }

    private async Task UseAsync(string id)
    {
        var expectation = _context.Ledger.Expect(id);
        var actor = await SimulatedActor.RecoverAsync(_context.Connect(), id);
        _context.Ledger.Check(expectation, actor.State, "the last recovery");
        await actor.PersistAsync(_context.Ledger.Extend(actor.State));
    }

    private void RunToEnd()
    {
        var end = _context.Clock.Now + s_maxShutdownTime;
        do
        {
            _context.Clock.RunFor(s_actorPause);
            Require(_context.Clock.Now < end, "Liveness", $"{_context.Running} programs do not end");
        }
        while (_context.Running > 0);
    }
}
