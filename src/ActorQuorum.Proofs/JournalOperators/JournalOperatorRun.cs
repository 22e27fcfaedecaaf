using ActorQuorum.TestKit;
using static ActorQuorum.Proofs.JournalClusters.EventLedger;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>What one <see cref="JournalOperatorRun"/> exercised, for coverage reports.</summary>
internal readonly record struct OperatorCounts(int Events, int Recoveries, int Erasures, int Imports, int Moves, int Restores, int Copies);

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
    private static readonly TimeSpan s_maxEnd = TimeSpan.FromSeconds(200);

    private readonly SimulationOptions _options;
    private readonly Site _site;
    private readonly IdOperator _ids;
    private readonly ClusterOperator _clusters;
    private readonly ProjectionChecks _projections;

    /// <summary>Uses only the seed, the duration and the trace of the options.</summary>
    public JournalOperatorRun(SimulationOptions options)
    {
        _options = options;
        _site = new(options);
        _site.Clock.WriteTraceTo(options.Trace);
        _ids = new(_site);
        _clusters = new(_site);
        _projections = new(_site);
    }

    public ulong TraceHash => _site.Clock.TraceHash;

    public OperatorCounts Counts => new(
        _site.Ledger.Events, _site.Ledger.Recoveries, _ids.Erasures, _ids.Imports, _clusters.Moves, _site.Ledger.Restores,
        _clusters.Copies);

    /// <exception cref="GuaranteeViolationException">The journal violated a guarantee.</exception>
    public void Execute()
    {
        _site.Network.HasFaults = false;
        _site.Start("registration", _projections.ReportAsync);
        RunToEnd();
        _site.Network.HasFaults = true;
        _site.Repeat("reporter", s_operatorPause, _projections.ReportAsync);
        for (var process = 1; process <= 2; process++)
        {
            var program = _site.Connect();
            foreach (var id in _site.Ids) StartActor($"actor {process} of '{id}'", program, id, isRare: process == 2);
            _site.Repeat($"workers {process}", s_actorPause, _projections.RunWorkersAsync);
        }

        _site.Repeat("projection by hand", s_actorPause, _projections.RunByHandAsync);
        _site.Repeat("operator of ids", s_operatorPause * (1 + _site.Random.Below(4)), _ids.ActAsync);
        _site.Repeat("operator of clusters", s_operatorPause, _clusters.ActAsync);
        _site.Clock.RunFor(_options.Duration);
        _site.IsEnding = true;
        _site.Network.HasFaults = false;
        RunToEnd();
        _site.Start("the end", EndAsync);
        RunToEnd();
        _site.ThrowIfLeft();
    }

    /// <summary>
    /// Starts an actor that randomly recovers, saves a snapshot or persists. With <paramref name="isRare"/> it idles for long periods, so
    /// that its cached state becomes stale through the operators' commands.
    /// </summary>
    private void StartActor(string name, PluginProcess program, string id, bool isRare)
    {
        SimulatedActor? actor = null;
        _site.Repeat(name, isRare ? 10 * s_actorPause : s_actorPause, async () =>
        {
            var expectation = _site.Ledger.Expect(id);
            if (actor is not { } running || _site.Random.Below(8) == 0)
            {
                actor = null;
                actor = await SimulatedActor.RecoverAsync(program, id);
                _site.Trace($"{name} recovers [{string.Join(' ', actor.State)}]");
                _site.Ledger.Check(expectation, actor.State, "a recovery");
            }
            else if (running.State.Length > 0 && _site.Random.Below(4) == 0)
            {
                await running.SnapshotAsync(_site.Random.Below(3) == 0 ? null : (int)_site.Random.Below(3));
                _site.Trace($"{name} has saved a snapshot at {running.State.Length}");
            }
            else
            {
                var next = _site.Ledger.Extend(running.State);
                if (_site.Random.Below(3) == 0) next = _site.Ledger.Extend(next);
                actor = null;
                await running.PersistAsync(next);
                actor = running;
                _site.Trace($"{name} has stored {next[^1]} as event {next.Length}");
                _site.Ledger.OnAcknowledged(expectation, next);
            }
        });
    }

    private async Task EndAsync()
    {
        await _clusters.FinishAsync();
        foreach (var id in _site.Ids)
        {
            if (await _site.TryAsync("the last recovery", () => UseAsync(id))) continue;
            var hasReason = _site.Ledger.Restores > 0 || _ids.Unfinished.Contains(id);
            Require(hasReason, "RecoveriesWork", $"'{id}' cannot recover, without a restore or an interrupted command");
            await _ids.EraseAsync(id);
            await UseAsync(id);
        }

        for (var round = 0; await _projections.FindMissingAsync() is { } missing; round++)
        {
            Require(round < MaxRounds, "ProjectionsMissNothing", $"{missing}");
            await _projections.ReportAsync();
            await Task.WhenAll(_projections.RunWorkersAsync(), _site.TryAsync("projection by hand", _projections.RunByHandAsync));
        }
    }

    private async Task UseAsync(string id)
    {
        var expectation = _site.Ledger.Expect(id);
        var actor = await SimulatedActor.RecoverAsync(_site.Connect(), id);
        _site.Ledger.Check(expectation, actor.State, "the last recovery");
        await actor.PersistAsync(_site.Ledger.Extend(actor.State));
    }

    private void RunToEnd()
    {
        var end = _site.Clock.Now + s_maxEnd;
        do
        {
            _site.Clock.RunFor(s_actorPause);
            Require(_site.Clock.Now < end, "Liveness", $"{_site.Running} programs do not end");
        }
        while (_site.Running > 0);
    }
}
