using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Detects, while <c>EntryApplier</c> replays the log at startup, that a processor (a user's command handler) has changed since it
/// first ran.
/// </summary>
/// <remarks>
/// Before feature level 11, the log held only a processor's command and not its result, so a replay runs the handler again. A changed
/// handler can make different writes and shift all later revisions, so that compare-and-swap transactions that once succeeded fail in the
/// replay. Such a log records no revisions, but each such transaction contains the revision that its client read. This class checks that
/// the key really had that revision. It reports the first mismatch, and stops the node at the second (docs/internals/state-machine.md,
/// "Commands without outcomes").
/// <c>problems</c> receives the reports, and is null if the node has no processors.
/// </remarks>
internal sealed class LegacyProcessorReplayCheck(
    ReplicaView replica, NodeOptions options, KeyValueStore store, SnapshotFiles? snapshotFiles, ProcessorProblems? problems)
{
    /// <summary>With this file in the data directory, the operator states that the handlers have not changed.</summary>
    public const string ConfirmationFile = "same-handlers";

    /// <summary>One mismatch is only reported, because a client may have sent a revision that it never read.</summary>
    private const int ContradictionsToStop = 2;

    private readonly bool _isNeeded = problems is not null && replica.LastProcessIndex > 0
        && !snapshotFiles!.Files.List(options.DataDirectory).Contains(ConfirmationFile);

    /// <summary>The revisions that handlers have created in this replay, but may not have created originally.</summary>
    private readonly HashSet<long> _handlerRevisions = [];

    /// <summary>The revisions that transactions expected, but that their keys never had in this replay.</summary>
    private readonly HashSet<long> _contradicted = [];

    /// <summary>The number of commands that created no revision in this replay, but may have created one originally.</summary>
    private long _missingRevisions;

    private long _lastRevision = store.Revision;

    /// <summary>
    /// The revision before the first processor command, up to which the replay is certainly correct. Null before that command.
    /// </summary>
    private long? _certainRevision;

    private string Root => options.DataDirectory;

    /// <exception cref="HandlerChangedException">The replay would lose conditional writes.</exception>
    public void OnCommandApplied(Entry entry)
    {
        if (!_isNeeded || entry.Index > replica.RecoveredIndex) return;
        var revisionBefore = _lastRevision;
        _lastRevision = store.Revision;
        var hasWritten = _lastRevision != revisionBefore;
        if (ProcessFields.Is(entry.Payload.Span))
        {
            _certainRevision ??= revisionBefore;
            if (hasWritten) _handlerRevisions.Add(_lastRevision);
            else _missingRevisions++;
        }
        else if (_certainRevision is not null && Command.TryDecode(entry.Payload, out var kind, out var request) && kind == CommandKind.Txn
            && TxnFields.Parse(request, out var txn) is null)
        {
            CheckAll(txn, entry.Index, hasWritten);
        }
    }

    private void CheckAll(TxnFields txn, long index, bool hasWritten)
    {
        try
        {
            using var reads = DiskReads.Forbid();
            foreach (var compare in txn.Body.Compares)
            {
                if (compare.ExpectedRevision > 0) CheckRevision(compare, index);
                else if (!hasWritten && compare.ReadsValues && compare.Interval.IsSingle) CheckValue(compare, index);
            }
        }
        catch (ValueUnavailableException)
        {
            // Skip the check rather than read the disk. A key that is no longer in memory was written long ago, so it says little about the
            // replay.
        }
    }

    private void CheckRevision(in CompareFields compare, long index)
    {
        var key = compare.Interval.Start.Span;
        var expected = compare.ExpectedRevision;
        if (expected <= _certainRevision || expected <= store.View.Watermark.Highest) return;
        if (FindModRevision(key, expected) == expected) return;

        // The key did not have the expected revision. Count a first mismatch only if changed handlers can explain it: the key must have
        // been modified at a nearby revision, since each processor command shifts later revisions by at most one. Later mismatches always
        // count, because after one lost write any revision can be missing.
        var isNearby = FindModRevision(key, expected + _handlerRevisions.Count) >= expected - _missingRevisions;
        if (!isNearby && _contradicted.Count == 0) return;
        _contradicted.Add(expected);
        if (_contradicted.Count >= ContradictionsToStop) throw new HandlerChangedException(index, expected, Root);
        Report(index);
    }

    /// <summary>
    /// Reports a failed comparison with a value that a handler wrote. It never stops the node, because such comparisons often fail anyway.
    /// </summary>
    private void CheckValue(in CompareFields compare, long index)
    {
        var revision = FindModRevision(compare.Interval.Start.Span, _lastRevision);
        if (_handlerRevisions.Contains(revision ?? 0) && !compare.Holds(store.Index)) Report(index);
    }

    private void Report(long index)
    {
        _missingRevisions++;
        problems!.OnReplayInDoubt(index);
    }

    private long? FindModRevision(ReadOnlySpan<byte> key, long revision) =>
        store.Index.FindLive(key, Math.Clamp(revision, 1, _lastRevision))?.ModRevision;
}

/// <summary>Stops a node whose log replay would lose conditional writes, because a handler has changed.</summary>
internal sealed class HandlerChangedException(long index, long revision, string directory) : Exception(
    $"replaying the log would lose conditional writes: entry {index} expects revision {revision}, "
    + "but the replay gives its key a different revision; upgrade with the previous processor handlers, and change the handlers "
    + "afterwards. If the handlers have not changed, create the empty file "
    + Path.Combine(directory, LegacyProcessorReplayCheck.ConfirmationFile));
