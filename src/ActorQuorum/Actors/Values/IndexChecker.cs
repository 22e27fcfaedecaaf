using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Index;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Values;

/// <summary>
/// Verifies the index files once per <c>storage.check-interval</c>, and gets a damaged index replaced. Members have different files, so
/// the repair is a whole snapshot from the leader. The node keeps its log and its vote.
/// </summary>
internal sealed class IndexChecker(ActorHost context, Replica node, UpkeepDisk disk, ValueStore values)
{
    /// <summary>How often a damaged file is read again, because the cause may have gone.</summary>
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_askPause = TimeSpan.FromSeconds(1);

    private readonly ByteRateLimiter _rate = new(node.Options.Log.MaintenanceRateBytes);
    private IEnumerator<int?>? _pieces;
    private TimeSpan _lastCheck = context.Now - node.Storage.Checks.GetValuesAge(context.Time.GetUtcNow());
    private TimeSpan _idleSince;
    private TimeSpan _nextAsk;
    private ValueFile? _shown;
    private int _handOvers;
    private bool _isBusy;

    public void Continue(bool isReceivingSnapshot)
    {
        var runs = node.View.State.View.Index.Older;
        if (runs.Damaged != _shown) Show(runs.Damaged);
        if (_isBusy || runs.IsEmpty) return;
        if (_shown is not null && isReceivingSnapshot) _nextAsk = context.Now + s_askPause;
        if (_shown is not null && context.Now >= _nextAsk) AskForSnapshot();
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
        (_isBusy, var hasRead) = (true, false);
        disk.Run(() => hasRead = pieces.MoveNext(), () =>
        {
            if (hasRead) _rate.Spend(pieces.Current ?? 0);
            (_isBusy, _idleSince, _pieces) = (false, context.Now, hasRead ? pieces : null);
        });
    }

    /// <summary>Only a leader sends snapshots, so a leader hands over to a member that has reported no such damage.</summary>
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

    private void Show(ValueFile? damaged)
    {
        if ((_shown = damaged) is null)
        {
            node.View.Problems.Clear(ProblemKind.DamagedIndex);
            node.StorageLogger.LogInformation("The key index of {Node} is intact again.", node.Name);
            return;
        }

        var remedy = node.View.Members.Count > 1
            ? "It replaces its state with a snapshot from an intact member. Check the disk, and start any member that is down."
            : "It is the only member, so restore a backup, and check the disk.";
        node.View.Problems.Set(new(
            ProblemKind.DamagedIndex, $"The key index of {node.Name} is damaged. Requests that need the damaged part fail.", remedy));
        node.StorageLogger.LogError(
            "The key index of {Node} is damaged: {Path} {Cause}. {Remedy}",
            node.Name, values.Files.GetPath(damaged!.Number),
            damaged.IsBeyondHealing ? "refers to too many damaged values" : "is missing, or does not have the expected bytes", remedy);
    }
}
