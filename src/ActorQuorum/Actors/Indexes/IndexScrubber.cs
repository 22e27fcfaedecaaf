using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Scrubs the key index: verifies the checksums of its SSTables once per <c>storage.check-interval</c>, at a limited rate, and reports
/// corruption. If <see cref="IndexRepairer"/> cannot repair a file, this class requests a full snapshot from the leader, while the node
/// keeps its log and its vote. It is part of <see cref="IndexMaintenance"/>.
/// </summary>
internal sealed class IndexScrubber(
    ActorHost host, ReplicaView replica, StorageOptions storageOptions, MemberHealthView health,
    WritableMaintenanceStatus maintenanceStatus, CheckTimes checkTimes, IPeers peers, ProblemRegistry problems, ILogger logger,
    MaintenanceDiskQueue disk, ValueStore values, IndexRepairer repairer)
{
    private const string Recovery = "Restore a backup, or save the readable keys with `aq recover` (docs/operate/corruption.md).";

    /// <summary>How often a corrupt file is verified again, because the read error may have been transient.</summary>
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan s_snapshotRequestInterval = TimeSpan.FromSeconds(1);

    private readonly ByteRateLimiter _rate = new(storageOptions.MaintenanceRateBytes);

    /// <summary>The verification in progress. Each <c>MoveNext</c> checks one piece of a file, and yields the bytes read.</summary>
    private IEnumerator<int?>? _pieces;
    private TimeSpan _lastCheck = host.Now - checkTimes.GetValuesAge(host.Time.GetUtcNow());
    private TimeSpan _idleSince;
    private TimeSpan _nextSnapshotRequest;
    private ValueFile? _reportedFile;
    private string? _reportedRemedy;
    private int _leadershipTransfers;
    private bool _isBusy;

    private string Description => $"The key index of {replica.Name} is corrupt. Requests that need the corrupt part fail.";

    public void Continue(bool isReceivingSnapshot)
    {
        // The sorted runs of the LSM tree: all layers below the active memtable.
        var runs = replica.State.View.Index.Older;
        var corrupt = runs.CorruptFile;
        var remedy = corrupt is null ? null : GetRemedy();
        if (corrupt != _reportedFile || remedy != _reportedRemedy) Log(corrupt, remedy);

        // A merge that had already read the corrupt file can replace it without a repair. Until the next snapshot, a restart would
        // return to that file.
        if (corrupt is null && _reportedFile is not null) host.Storage.Tell(new FilesReplaced());
        _reportedFile = corrupt;
        _reportedRemedy = remedy;
        maintenanceStatus.NeedsFullSnapshot = corrupt is not null && repairer.HasGivenUp;
        if (remedy is null) problems.Clear(ProblemKind.DamagedIndex);
        else problems.Set(new(ProblemKind.DamagedIndex, Description, remedy));
        if (_isBusy || runs.IsEmpty) return;
        if (_reportedFile is not null && isReceivingSnapshot) _nextSnapshotRequest = host.Now + s_snapshotRequestInterval;
        if (replica.NeedsFullSnapshot && host.Now >= _nextSnapshotRequest) RequestSnapshot();
        var isDue = host.Now - _lastCheck >= storageOptions.CheckInterval;

        // Verify all files when the periodic check is due. In between, verify only the corrupt ones again.
        if (_pieces is null && (isDue || (_reportedFile is not null && host.Now - _idleSince >= s_retryPause))) Begin(runs, isDue);
        if (_pieces is not null && _rate.HasCapacity(host.Now)) Step(_pieces);
    }

    private void Begin(LayerStack runs, bool checksAll)
    {
        if (checksAll) _lastCheck = host.Now;
        _pieces = runs.Files.Where(run => checksAll || run.File.IsCorrupt).SelectMany(run => run.Verify()).GetEnumerator();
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
            _idleSince = host.Now;
        });
    }

    /// <summary>
    /// Requests a snapshot. Only a leader sends snapshots, so a leader instead transfers leadership to a voter with an intact index.
    /// </summary>
    private void RequestSnapshot()
    {
        var leader = replica.Core.Leader;
        _nextSnapshotRequest = host.Now + s_snapshotRequestInterval;
        if (leader != replica.Self)
        {
            if (!leader.IsNone) peers.Send(leader, new SnapshotWanted(replica.State.AppliedIndex));
            return;
        }

        var intact = replica.Voters.Where(id => health.GetSupportedLevel(id) is not null && !health.ReportsCorruptIndex(id)).ToList();
        if (intact.Count > 0) host.Election.Tell(new HandOver(intact[_leadershipTransfers++ % intact.Count]));
    }

    /// <summary>
    /// Returns the advice for the operator. It does not promise a repair, because the other members may have lost the same keys.
    /// </summary>
    private string GetRemedy()
    {
        if (!repairer.HasGivenUp) return "The member is trying to repair the index. Check the disk.";
        if (replica.Members.Count == 1) return $"The cluster has no other member from which to repair the index. {Recovery}";
        return repairer.HasIntactPeer
            ? "No member has supplied an intact copy of the affected keys yet. Start any member that is down, and check the disk."
            : $"The index is corrupt on all members, so no member can supply the affected keys. {Recovery}";
    }

    private void Log(ValueFile? corrupt, string? remedy)
    {
        if (corrupt is null)
        {
            logger.LogInformation("The key index of {Node} is intact again.", replica.Name);
            return;
        }

        logger.LogError(
            "The key index of {Node} is corrupt: {Path} {Cause}. {Remedy}",
            replica.Name, values.Files.GetPath(corrupt.Number),
            corrupt.IsBeyondRepair ? "refers to too many corrupt values" : "is missing, or does not have the expected bytes", remedy);
    }
}
