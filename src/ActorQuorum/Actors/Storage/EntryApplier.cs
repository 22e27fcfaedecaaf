using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.NodeState;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using Akka.Actor;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Applies committed entries in slices, because other actors share this thread, and publishes the state after each slice. A slice is
/// limited by duration and by result size, since even a small transaction can return a large result. A command that deletes many keys
/// spans several slices, and an expensive transaction runs on a worker thread.
/// </summary>
internal sealed class EntryApplier(NodeContext context, NodeSetup node, IndexWaiters waiters, SnapshotTrigger snapshots)
{
    private const long AnswerBytesPerSlice = 4 << 20;
    private static readonly TimeSpan s_sliceTime = TimeSpan.FromMilliseconds(2);

    private readonly KeyValueStore _store = node.Store;
    private readonly Queue<ImmutableArray<Entry>> _toApply = new();
    private int _nextEntryOffset;
    private bool _isCommandUnfinished;
    private IDiskThread? _worker;
    private bool _isWorkerBusy;
    private long _appliedIndex = node.View.State.AppliedIndex;
    private long _appliedTerm;
    private long _toldIndex = node.View.State.AppliedIndex;

    public void Add(ImmutableArray<Entry> entries)
    {
        _toApply.Enqueue(entries);
        if (_toApply.Count == 1) Continue();
    }

    public void Continue()
    {
        if (_toApply.Count == 0 || _isWorkerBusy) return;
        ApplySlice();
        Publish();

        // The ElectionActor reads the published index in its next turn. Wake it only if it may be waiting for room in the apply window.
        if (2 * (_appliedIndex - _toldIndex) >= node.Options.Limits.ApplyWindow)
            context.Election.Tell(new Applied(_toldIndex = _appliedIndex));
        var background = _store.BackgroundWork;
        Report(isPaused: background is null && _toApply.Count > 0);
        if (background is null) return;
        _isWorkerBusy = true;
        _worker ??= context.StartDisk("worker");
        var done = new BackgroundWorkDone(context.Now);
        _worker.Run(background, static () => { }, () => context.Storage.Tell(done));
    }

    public void OnBackgroundWorkDone(TimeSpan startedAt)
    {
        _isWorkerBusy = false;
        snapshots.AddWorkerTime(context.Now - startedAt);
        Continue();
    }

    /// <summary>Replaces the state with a leader's snapshot. The entries that are waiting are dropped, because it includes them.</summary>
    public void Install(InstallState install)
    {
        var metadata = install.Metadata;
        Invariant.Check(metadata.Index > _appliedIndex, $"a snapshot up to {metadata.Index} was installed after entry {_appliedIndex}");
        install.Restore.Install();
        _toApply.Clear();
        (_nextEntryOffset, _isCommandUnfinished) = (0, false);
        (_appliedIndex, _appliedTerm, _toldIndex) = (metadata.Index, metadata.Term, metadata.Index);
        snapshots.Restart(metadata);
        Publish();
        context.Election.Tell(new SnapshotInstalled(metadata));
        Report();
    }

    public void FreeMemory()
    {
        _store.FreeMemory();
        Publish();
    }

    /// <summary>Tells the NodeActor of the waits that have ended, and of anything that its duties must act on.</summary>
    public void Report(bool isPaused = false)
    {
        var (leases, waits) = (_store.TakeLeaseChanges(), waiters.TakeEnded(_appliedIndex));
        if (leases is not null || !waits.IsEmpty || isPaused) context.Node.Tell(new StateApplied(leases, waits, isPaused));
    }

    private void Publish()
    {
        node.View.State = _store.Publish(_appliedIndex, _appliedTerm);
        _store.Announce();
    }

    private void ApplySlice()
    {
        var (startedAt, firstIndex, answerBytes) = (context.Now, _appliedIndex, 0L);
        while (_toApply.TryPeek(out var entries) && TryApply(entries[_nextEntryOffset], ref answerBytes))
        {
            if (++_nextEntryOffset == entries.Length)
            {
                _nextEntryOffset = 0;
                _toApply.Dequeue();
            }

            if (_toApply.Count == 0 || answerBytes >= AnswerBytesPerSlice || context.Now - startedAt >= s_sliceTime) break;
        }

        node.Tally.Applied += _appliedIndex - firstIndex;
    }

    /// <summary>Returns false if the entry is a long command that is not complete yet.</summary>
    private bool TryApply(Entry entry, ref long answerBytes)
    {
        Invariant.Check(entry.Index == _appliedIndex + 1, $"entry {entry.Index} was applied after entry {_appliedIndex}");
        CommandResult? result = null;
        if (entry.Kind == EntryKind.Command)
        {
            result = _isCommandUnfinished ? _store.Continue() : _store.Begin(entry.Index, entry.Payload, waiters.IsAwaited(entry.Index));
            _isCommandUnfinished = result is null;
            if (result is null) return false;
            answerBytes += result.Payload.Length;
        }
        else if (entry.Kind == EntryKind.FeatureLevel)
        {
            _store.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
        }

        waiters.EndCommands(entry, result);
        snapshots.Add(entry);
        (_appliedIndex, _appliedTerm) = (entry.Index, entry.Term);
        return true;
    }
}
