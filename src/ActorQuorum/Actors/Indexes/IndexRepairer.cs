using System.Collections.Immutable;
using ActorQuorum.Actors.Shared;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Values;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Repairs a corrupt SSTable of the key index by fetching the lost key range from other members. It is part of
/// <see cref="IndexMaintenance"/>.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>It waits until merging has paused and the sealed memtables are flushed, so that the layers do not change.</item>
/// <item>A <see cref="RangeRepair"/> determines the lost range.</item>
/// <item>It requests the range page by page, and tries the next member whenever one rejects the request or times out.
/// <see cref="IndexRepairServer"/> serves these requests.</item>
/// <item>It publishes the rebuilt layers.</item>
/// </list>
/// After repeated failures, or if the range is too large, <see cref="IndexScrubber"/> requests a full snapshot instead.
/// </remarks>
#pragma warning disable CA1001 // A repair is disposed when it is published or fails. When the node stops, the store closes its files.
internal sealed class IndexRepairer(
    ActorHost host, ReplicaView replica, LimitOptions limits, MemberHealthView health, IndexEditQueue indexEdits, IPeers peers,
    ILogger logger, MaintenanceDiskQueue disk, ValueStore values, IndexMerger merger)
#pragma warning restore CA1001
{
    private const int MaxFailures = 3;

    /// <summary>
    /// A repair gives up when the bytes received exceed both the size of this many value files and the size of <see cref="MaxIndexFiles"/>
    /// SSTables. A snapshot is then cheaper, because it reuses the node's value files instead of storing a second copy of the values.
    /// </summary>
    private const int MaxValueFiles = 2;

    private const int MaxIndexFiles = 8;

    private static readonly TimeSpan s_replyTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_pauseAfterGivingUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxFlushWait = TimeSpan.FromSeconds(30);

    private readonly HashSet<MemberId> _rejectedBy = [];
    private RangeRepair? _repair;
    private (MemberId To, TimeSpan SentAt)? _request;
    private long _requestNumber = replica.FirstRequestId;
    private int _failures;
    private TimeSpan _retryAt;
    private TimeSpan? _waitingSince;

    private bool _isBusy;
    private volatile bool _awaitsPublication;

    /// <summary>Whether a repair is pending or running, so that merges must not change the layers.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Whether range repair has failed so often that the node needs a full snapshot. It is still retried occasionally.</summary>
    public bool HasGivenUp => _failures >= MaxFailures;

    /// <summary>Whether any other member has an intact index, as far as this node knows, and so could send a snapshot.</summary>
    public bool HasIntactPeer => replica.OtherMembers.Any(member => !health.ReportsCorruptIndex(member.Id));

    public void Continue(bool isReceivingSnapshot)
    {
        if (_isBusy || _awaitsPublication) return;
        if (_repair is not null)
        {
            if (isReceivingSnapshot) Fail();
            else if (_request is null) RequestNextPage(_repair);
            else if (host.Now - _request.Value.SentAt >= s_replyTimeout) OnRejected(_request.Value.To);
            return;
        }

        var index = replica.State.View.Index;

        // Older holds the layers of the LSM tree below the active memtable: sealed memtables and SSTables.
        var corrupt = index.Older.CorruptFile;
        if (corrupt is null) _failures = 0;
        IsActive = corrupt is not null && !isReceivingSnapshot && host.Now >= _retryAt;
        if (!IsActive || !index.Older.HasMemtables) _waitingSince = null;
        if (!IsActive || !merger.IsIdle) return;
        if (index.Older.HasMemtables && corrupt is { IsBeyondRepair: false } && WaitForMemtableFlush()) return;

        // Give up if the memtables could not be flushed, if the file refers to too many corrupt values, or if the node already awaits a
        // snapshot.
        if (index.Older.HasMemtables || corrupt!.IsBeyondRepair || values.RepairQueue.Lost.WantedSnapshotIndex > 0) GiveUp();
        else Begin(index, attempt: _failures);
    }

    public void OnReply(MemberId from, IndexRangeReply reply)
    {
        if (_repair is not { } repair || _request?.To != from || reply.Number != _requestNumber) return;
        _request = null;
        if (!reply.IsLast && reply.Versions.IsEmpty)
        {
            OnRejected(from);
            return;
        }

        _rejectedBy.Clear();
        Run(
            () =>
            {
                foreach (var (key, revision, created, version, lease, value) in reply.Versions)
                    repair.Add(KeyVersion.Restored(key.ToArray(), revision, created, version, value, lease));
            },
            () =>
            {
                var maxBytes = Math.Max(MaxValueFiles * values.Options.FileBytes, MaxIndexFiles * values.IndexFileBytes);
                if (reply.IsLast) Complete(repair);
                else if (repair.ReceivedBytes > maxBytes && HasIntactPeer) GiveUp();
            });
    }

    private void Begin(KeyIndexRoot index, int attempt) => Run(() => _repair = new(values, index, attempt), OnBegun);

    private void OnBegun()
    {
        _rejectedBy.Clear();

        // No key range has to be fetched.
        if (_repair!.Keys is null)
        {
            Complete(_repair);
        }
        else if (replica.Members.Count == 1)
        {
            // No other member can help. The operator will need aq recover, which must replay the entries after the newest snapshot without
            // the lost keys. Request a snapshot now (ValuesMoved does that), so that few such entries remain.
            host.Storage.Tell(new ValuesMoved());
            GiveUp();
        }
    }

    private void RequestNextPage(RangeRepair repair)
    {
        _requestNumber++;
        var request = new IndexRangeRequest(_requestNumber, repair.Next.Key, repair.Next.Revision, repair.Keys!.Value.To, repair.Revision)
        {
            MaxCompacted = repair.MaxWatermark.All, MaxJournalsCompacted = repair.MaxWatermark.Journals,
        };

        // Give up if the range's bounds alone would fill half of a network frame.
        if (2L * (request.From.Length + request.To.Length) > limits.FrameSizeBytes)
        {
            GiveUp();
            return;
        }

        foreach (var member in replica.OtherMembers.Where(member => !_rejectedBy.Contains(member.Id)))
        {
            if (health.GetSupportedLevel(member.Id) is null || !peers.Send(member.Id, request)) continue;
            _request = (member.Id, host.Now);
            return;
        }

        // No member supplied the page, perhaps because they have compacted the old revision at which our SSTables end. Request a snapshot,
        // which flushes newer revisions to the SSTables, so that the next attempt asks for a revision that the others still have.
        host.Storage.Tell(new ValuesMoved());
        Fail();
    }

    private void OnRejected(MemberId member)
    {
        _request = null;
        _rejectedBy.Add(member);
    }

    private void Complete(RangeRepair repair)
    {
        ImmutableArray<ILayer>? outputs = null;
        Run(() => outputs = repair.Complete(), () =>
        {
            if (outputs is not { } repaired)
            {
                GiveUp();
                return;
            }

            _repair = null;
            _failures = 0;
            _awaitsPublication = true;
            indexEdits.Add(index => index.Replace(repair.Inputs, repaired), published: () =>
            {
                repair.Dispose();
                _awaitsPublication = false;
            });
            host.Storage.Tell(new IndexAdvanced());
            host.Storage.Tell(new FilesReplaced());
            logger.LogInformation(
                "{Node} has repaired a corrupt index file with {Bytes} bytes from other members.", replica.Name, repair.ReceivedBytes);
        });
    }

    /// <summary>
    /// Waits for a snapshot to flush the sealed memtables, because a repair needs all layers on disk. Returns false once waiting is futile.
    /// </summary>
    private bool WaitForMemtableFlush()
    {
        // During a replay, a node takes no snapshot unless it is asked to.
        if (_waitingSince is null) host.Storage.Tell(new SnapshotRequested());
        _waitingSince ??= host.Now;
        return host.Now - _waitingSince < s_maxFlushWait && !replica.IsMaintenanceBlocked;
    }

    private void GiveUp()
    {
        _failures = Math.Max(_failures, MaxFailures);
        Fail();
    }

    private void Fail()
    {
        _failures++;
        _retryAt = host.Now + (HasGivenUp ? s_pauseAfterGivingUp : s_retryPause);
        _request = null;
        IsActive = false;
        if (_repair is not { } repair) return;
        _repair = null;
        _isBusy = true;
        disk.Run(repair.Abandon, () => _isBusy = false);
    }

    /// <summary>Runs a job on the disk thread. The repair attempt fails if the job finds more corruption or a full disk.</summary>
    private void Run(Action work, Action then)
    {
        _isBusy = true;
        disk.TryRun(work, failure =>
        {
            _isBusy = false;
            if (failure is null) then();
            else Fail();
        });
    }
}
