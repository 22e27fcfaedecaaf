using System.Collections.Immutable;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Merges;
using ActorQuorum.StateMachine.Runs;
using Akka.Actor;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Indexes;

/// <summary>
/// Runs a <see cref="RangeRepair"/> for a damaged index file. It asks the other members in turn for the lost keys, one page at a time.
/// <see cref="RangeDonor"/> answers there.
/// </summary>
#pragma warning disable CA1001 // A repair is disposed when it is published or fails. When the node stops, the store closes its files.
internal sealed class IndexRepairer(ActorHost context, Replica node, UpkeepDisk disk, ValueStore values, IndexMerger merger)
#pragma warning restore CA1001
{
    private const int MaxFailures = 3;

    /// <summary>A range of more than this many value files' worth is not worth a second copy. A snapshot shares the values.</summary>
    private const int MaxValueFiles = 2;

    private const int MaxIndexFiles = 8;

    private static readonly TimeSpan s_replyTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_retryPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_pauseAfterGivingUp = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan s_maxWaitForTrees = TimeSpan.FromSeconds(30);

    private readonly HashSet<MemberId> _refusedBy = [];
    private RangeRepair? _repair;
    private (MemberId To, TimeSpan SentAt)? _request;
    private long _number = node.FirstNumber;
    private int _failures;
    private TimeSpan _retryAt;
    private TimeSpan? _waitingSince;

    private bool _isBusy;
    private volatile bool _awaitsPublication;

    /// <summary>Whether the layers must stay as they are.</summary>
    public bool IsActive { get; private set; }

    /// <summary>Whether repairing ranges has failed so often that the node needs a whole snapshot. It still tries now and then.</summary>
    public bool HasGivenUp => _failures >= MaxFailures;

    /// <summary>Whether another member can send a snapshot, as far as this one knows.</summary>
    public bool HasIntactPeer => node.View.Members.Any(member => member.Id != node.Self && !node.ReportsDamagedIndex(member.Id));

    public void Continue(bool isReceivingSnapshot)
    {
        if (_isBusy || _awaitsPublication) return;
        if (_repair is not null)
        {
            if (isReceivingSnapshot) Fail();
            else if (_request is null) Ask(_repair);
            else if (context.Now - _request.Value.SentAt >= s_replyTimeout) OnRefused(_request.Value.To);
            return;
        }

        var index = node.View.State.View.Index;
        var damaged = index.Older.Damaged;
        if (damaged is null) _failures = 0;
        IsActive = damaged is not null && !isReceivingSnapshot && context.Now >= _retryAt;
        if (!IsActive || !index.Older.HasTrees) _waitingSince = null;
        if (!IsActive || !merger.IsAtRest) return;
        if (index.Older.HasTrees && damaged is { IsBeyondHealing: false } && WaitForTrees()) return;

        if (index.Older.HasTrees || damaged!.IsBeyondHealing || values.Damaged.Lost.WantedSnapshotIndex > 0) GiveUp();
        else Begin(index, attempt: _failures);
    }

    public void OnReply(MemberId from, IndexRangeReply reply)
    {
        if (_repair is not { } repair || _request?.To != from || reply.Number != _number) return;
        _request = null;
        if (!reply.IsLast && reply.Versions.IsEmpty)
        {
            OnRefused(from);
            return;
        }

        _refusedBy.Clear();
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
        _refusedBy.Clear();
        if (_repair!.Keys is null)
        {
            Complete(_repair);
        }
        else if (node.View.State.View.Level < FeatureLevel.BoundedSteps || node.View.Members.Count == 1)
        {
            // A recovery applies the entries after the snapshot without the lost keys, so those entries should be few.
            context.Storage.Tell(ValuesMoved.Instance);
            GiveUp();
        }
    }

    private void Ask(RangeRepair repair)
    {
        _number++;
        var request = new IndexRangeRequest(_number, repair.Next.Key, repair.Next.Revision, repair.Keys!.Value.To, repair.Revision)
        {
            MaxCompacted = repair.MaxHorizon.All, MaxJournalsCompacted = repair.MaxHorizon.Journals,
        };
        if (2L * (request.From.Length + request.To.Length) > node.Options.Limits.FrameSizeBytes)
        {
            GiveUp();
            return;
        }

        foreach (var member in node.View.Members.Where(member => member.Id != node.Self && !_refusedBy.Contains(member.Id)))
        {
            if (!(node.GetSupportedLevel(member.Id) >= FeatureLevel.BoundedSteps) || !node.Peers.Send(member.Id, request)) continue;
            _request = (member.Id, context.Now);
            return;
        }

        // The others may have compacted beyond the files. A snapshot puts newer revisions there.
        context.Storage.Tell(ValuesMoved.Instance);
        Fail();
    }

    private void OnRefused(MemberId member)
    {
        _request = null;
        _refusedBy.Add(member);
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
            node.Store.Files.IndexChanges.Add(index => index.Replace(repair.Inputs, repaired), published: () =>
            {
                repair.Dispose();
                _awaitsPublication = false;
            });
            context.Storage.Tell(IndexAdvanced.Instance);
            context.Storage.Tell(FilesReplaced.Instance);
            node.StorageLogger.LogInformation(
                "{Node} has repaired a corrupt index file with {Bytes} bytes from other members.", node.Name, repair.ReceivedBytes);
        });
    }

    /// <summary>A repair needs all layers in files. Returns false if no snapshot has written the trees in time.</summary>
    private bool WaitForTrees()
    {
        // During a replay, a node takes no snapshot unless it is asked to.
        if (_waitingSince is null) context.Storage.Tell(SnapshotRequested.Instance);
        _waitingSince ??= context.Now;
        return context.Now - _waitingSince < s_maxWaitForTrees && node.View.Problems.Find(ProblemKind.UpkeepBlocked) is null;
    }

    private void GiveUp()
    {
        _failures = Math.Max(_failures, MaxFailures);
        Fail();
    }

    private void Fail()
    {
        _failures++;
        _retryAt = context.Now + (HasGivenUp ? s_pauseAfterGivingUp : s_retryPause);
        _request = null;
        IsActive = false;
        if (_repair is not { } repair) return;
        _repair = null;
        _isBusy = true;
        disk.Run(repair.Abandon, () => _isBusy = false);
    }

    /// <summary>The attempt fails if the work finds further damage, or no room.</summary>
    private void Run(Action work, Action then)
    {
        _isBusy = true;
        var hasFailed = false;
        disk.Run(
            () =>
            {
                try
                {
                    work();
                }
                catch (IOException failure) when (failure is DiskFullException or ValueUnavailableException)
                {
                    hasFailed = true;
                }
            },
            () =>
            {
                _isBusy = false;
                if (hasFailed) Fail();
                else then();
            });
    }
}
