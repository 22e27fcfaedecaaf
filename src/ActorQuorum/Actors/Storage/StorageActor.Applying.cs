using System.Collections.Immutable;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Features;
using ActorQuorum.Hosting;
using Akka.Actor;

namespace ActorQuorum.Actors.Storage;

/// <content>
/// Applies committed entries in slices, because other actors share this thread. A slice is limited by duration and by result
/// size, since even a small transaction can return a large result. A command that deletes many keys spans several slices, and
/// an expensive transaction runs on a worker thread.
/// </content>
internal sealed partial class StorageActor
{
    private const long AnswerBytesPerSlice = 4 << 20;
    private static readonly TimeSpan SliceTime = TimeSpan.FromMilliseconds(2);

    private readonly Queue<ApplyWork> _toApply = new();
    private int _nextEntryOffset;
    private bool _isCommandUnfinished;
    private IDiskThread? _worker;
    private bool _isWorkerBusy;
    private long _appliedIndex = snapshots.Start.Index;
    private long _appliedTerm;

    private void Apply(ApplyWork work)
    {
        _toApply.Enqueue(work);
        if (_toApply.Count == 1) ContinueApplying();
    }

    private void PublishStateMetrics()
    {
        tally.Revision = machine.Revision;
        tally.CompactedRevision = machine.Compacted;
        tally.StateSizeBytes = machine.SizeBytes;
        tally.SurplusRevision = machine.FindQuotaCompaction();
        tally.IsFreeingMemory = machine.IsFreeing;
    }

    private void ReportLeaseChanges()
    {
        if (machine.TakeLeaseChanges() is { } changes) context.Node.Tell(new LeasesChanged(changes));
    }

    private void ContinueApplying()
    {
        if (_toApply.Count > 0 && !_isWorkerBusy) ApplySlice();
    }

    private void RunInBackground(Action work)
    {
        _isWorkerBusy = true;
        _worker ??= context.Environment.StartDisk("worker");
        var done = new BackgroundWorkDone(context.Now);
        _worker.Run(work, static () => { }, () => context.Storage.Tell(done));
    }

    private void OnBackgroundWorkDone(TimeSpan startedAt)
    {
        _isWorkerBusy = false;
        _workerTimeSince += context.Now - startedAt;
        ContinueApplying();
    }

    private void ApplySlice()
    {
        var (startedAt, answerBytes, applied) = (context.Now, 0L, 0);
        var answers = ImmutableArray.CreateBuilder<AppliedCommand>();
        while (_toApply.TryPeek(out var work))
        {
            for (; _nextEntryOffset < work.Entries.Length && !IsSliceOver(); _nextEntryOffset++, applied++)
            {
                var entry = work.Entries[_nextEntryOffset];
                var isAwaited = work.AwaitedIndexes.Contains(entry.Index);
                Invariant.Check(entry.Index == _appliedIndex + 1, $"entry {entry.Index} was applied after entry {_appliedIndex}");

                CommandResult? result = null;
                if (entry.Kind == EntryKind.Command)
                {
                    result = _isCommandUnfinished ? machine.Continue() : machine.Begin(entry.Index, entry.Payload, isAwaited);
                    _isCommandUnfinished = result is null;
                    if (_isCommandUnfinished) break;
                }
                else if (entry.Kind == EntryKind.FeatureLevel)
                {
                    machine.RaiseLevel(entry.Index, FeatureLevel.Decode(entry.Payload.Span));
                }

                if (isAwaited)
                {
                    answers.Add(new(entry.Index, entry.Term, result));
                    answerBytes += result?.Payload.Length ?? 0;
                }

                (_appliedIndex, _appliedTerm) = (entry.Index, entry.Term);
                TrackApplied(entry);
            }

            if (_nextEntryOffset < work.Entries.Length) break;
            _nextEntryOffset = 0;
            _toApply.Dequeue();
        }

        tally.Applied += applied;
        (tally.AppliedIndex, tally.AppliedTerm) = (_appliedIndex, _appliedTerm);
        PublishStateMetrics();
        ReportLeaseChanges();
        machine.Announce();
        context.Election.Tell(new Applied(_appliedIndex));
        if (answers.Count > 0) context.Node.Tell(new CommandsApplied(answers.DrainToImmutable()));
        SendReadyViews();
        TakeSnapshotIfDue();

        // Route ApplyPaused through the NodeActor, so that this slice's answers are handled before the next slice starts.
        if (machine.BackgroundWork is { } background) RunInBackground(background);
        else if (_toApply.Count > 0) context.Node.Tell(ApplyPaused.Instance);

        bool IsSliceOver() => answerBytes >= AnswerBytesPerSlice || (applied > 0 && context.Now - startedAt >= SliceTime);
    }
}
