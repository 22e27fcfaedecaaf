using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Runs;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Scrubs the key index: verifies the checksums of its SSTables once per <c>storage.check-interval</c>, at a limited rate, and reports
/// corruption. If <see cref="IndexRepairer"/> cannot repair a file, this class requests a full snapshot from the leader, while the node
/// keeps its log and its vote. It is part of <see cref="IndexKeeper"/>.
/// </summary>
internal sealed class IndexChecker(ActorHost context, Replica node, UpkeepDisk disk, ValueStore values, IndexRepairer repairer)
{
    private const string Recovery = "Restore a backup, or save the readable keys with `aq recover` (docs/operate/corruption.md).";

    /// <summary>How often a corrupt file is verified again, because the read error may have been transient.</summary>
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_askPause = TimeSpan.FromSeconds(1);

    private readonly ByteRateLimiter _rate = new(node.Options.Log.MaintenanceRateBytes);
    private IEnumerator<int?>? _pieces;
    private TimeSpan _lastCheck = context.Now - node.Storage.Checks.GetValuesAge(context.Time.GetUtcNow());
    private TimeSpan _idleSince;
    private TimeSpan _nextAsk;
    private ValueFile? _shown;
    private string? _shownRemedy;
    private int _handOvers;
    private bool _isBusy;

    private string Description => $"The key index of {node.Name} is corrupt. Requests that need the corrupt part fail.";

    public void Continue(bool isReceivingSnapshot)
    {
        var runs = node.View.State.View.Index.Older;
        var damaged = runs.Damaged;
        var remedy = damaged is null ? null : GetRemedy();
        if (damaged != _shown || remedy != _shownRemedy) Log(damaged, remedy);
        _shown = damaged;
        _shownRemedy = remedy;
        node.View.NeedsWholeIndex = damaged is not null && repairer.HasGivenUp;
        if (remedy is null) node.View.Problems.Clear(ProblemKind.DamagedIndex);
        else node.View.Problems.Set(new(ProblemKind.DamagedIndex, Description, remedy));
        if (_isBusy || runs.IsEmpty) return;
        if (_shown is not null && isReceivingSnapshot) _nextAsk = context.Now + s_askPause;
        if (node.View.NeedsWholeIndex && context.Now >= _nextAsk) AskForSnapshot();
        var isDue = context.Now - _lastCheck >= node.Options.Log.CheckInterval;
        if (_pieces is null && (isDue || (_shown is not null && context.Now - _idleSince >= s_retryPause))) Begin(runs, isDue);
        if (_pieces is not null && _rate.HasCapacity(context.Now)) Step(_pieces);
    }

    private void Begin(RunSet runs, bool checksAll)
    {
        if (checksAll) _lastCheck = context.Now;
        _pieces = runs.Files.Where(run => checksAll || run.File.IsDamaged).SelectMany(run => run.Verify()).GetEnumerator();
    }

    private void Step(IEnumerator<int?> pieces)
    {
        _isBusy = true;
        var hasRead = false;
        disk.Run(() => hasRead = pieces.MoveNext(), () =>
        {
            if (hasRead) _rate.Spend(pieces.Current ?? 0);
            else _pieces = null;
            _isBusy = false;
            _idleSince = context.Now;
        });
    }

    /// <summary>
    /// Requests a snapshot. Only a leader sends snapshots, so a leader instead transfers leadership to a voter with an intact index.
    /// </summary>
    private void AskForSnapshot()
    {
        var leader = node.View.Core.Leader;
        _nextAsk = context.Now + s_askPause;
        if (leader != node.Self)
        {
            if (!leader.IsNone) node.Peers.Send(leader, new SnapshotWanted(node.View.State.AppliedIndex));
            return;
        }

        var intact = node.View.Members.Where(member => !member.IsLearner).Select(member => member.Id)
            .Where(id => node.GetSupportedLevel(id) is not null && !node.ReportsDamagedIndex(id)).ToList();
        if (intact.Count > 0) context.Election.Tell(new HandOver(intact[_handOvers++ % intact.Count]));
    }

    /// <summary>
    /// Returns the advice for the operator. It does not promise a repair, because the other members may have lost the same keys.
    /// </summary>
    private string GetRemedy()
    {
        if (!repairer.HasGivenUp) return "The member is trying to repair the index. Check the disk.";
        if (node.View.Members.Count == 1) return $"The cluster has no other member from which to repair the index. {Recovery}";
        return repairer.HasIntactPeer
            ? "No member has supplied an intact copy of the affected keys yet. Start any member that is down, and check the disk."
            : $"The index is corrupt on all members, so no member can supply the affected keys. {Recovery}";
    }

    private void Log(ValueFile? damaged, string? remedy)
    {
        if (damaged is null)
        {
            node.StorageLogger.LogInformation("The key index of {Node} is intact again.", node.Name);
            return;
        }

        node.StorageLogger.LogError(
            "The key index of {Node} is corrupt: {Path} {Cause}. {Remedy}",
            node.Name, values.Files.GetPath(damaged.Number),
            damaged.IsBeyondHealing ? "refers to too many corrupt values" : "is missing, or does not have the expected bytes", remedy);
    }
}
