using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Stops a replay in which a changed handler has shifted the revisions (docs/internals/state-machine.md, "Commands without outcomes").
/// Releases before feature level 11 have noted no revisions. But a conditional write names the one that its client has read.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="problems">Null if the node has no processors.</param>
internal sealed class BareReplayCheck(Replica node, ProcessorProblems? problems)
{
    /// <summary>A client can also make a revision up, so one contradiction is only reported.</summary>
    private const int ContradictionsToStop = 2;

    private long _lastRevision = node.Store.Revision;

    /// <summary>Revisions up to this one cannot have shifted.</summary>
    private long _certainRevision;

    /// <summary>The commands of processors that were replayed. Each can shift the later revisions by one.</summary>
    private long _maxShift;

    /// <summary>The revisions that were contradicted since the last one that was confirmed.</summary>
    private readonly HashSet<long> _contradicted = [];

    /// <exception cref="HandlerChangedException">The replay would lose conditional writes.</exception>
    public void OnCommandApplied(Entry entry)
    {
        if (problems is null || node.Storage.LastProcessIndex == 0 || entry.Index > node.Storage.RecoveredIndex) return;
        if (ProcessFields.Is(entry.Payload.Span) && _maxShift++ == 0) _certainRevision = _lastRevision;
        _lastRevision = node.Store.Revision;
        if (_maxShift == 0 || !Command.TryDecode(entry.Payload, out var kind, out var request) || kind != CommandKind.Txn) return;
        if (TxnFields.Parse(request, out var txn) is not null) return;
        try
        {
            using var reads = DiskReads.Forbid(true);
            foreach (var compare in txn.Body.Compares) Check(compare, entry.Index);
        }
        catch (ValueUnavailableException)
        {
            // Such a key is old, and says little about the replay.
        }
    }

    private void Check(in CompareFields compare, long index)
    {
        var key = compare.Interval.Start.Span;
        var expected = compare.ExpectedRevision;
        if (expected <= Math.Max(_certainRevision, node.Store.View.Horizon.Highest) || expected > _lastRevision + _maxShift) return;
        if (FindModRevision(key, expected) == expected)
        {
            _contradicted.Clear();
        }
        else if (FindModRevision(key, expected + _maxShift) >= expected - _maxShift)
        {
            _contradicted.Add(expected);
            if (_contradicted.Count >= ContradictionsToStop) throw new HandlerChangedException(index, expected);
            problems!.OnReplayInDoubt(index, expected);
        }
    }

    private long? FindModRevision(ReadOnlySpan<byte> key, long revision) =>
        node.Store.Index.TryFind(key, Math.Min(revision, _lastRevision), out var found) ? found.Newest.ModRevision : null;
}

internal sealed class HandlerChangedException(long index, long revision) : Exception(
    $"replaying the log would lose conditional writes: entry {index} expects revision {revision}, which its key no longer gets; "
    + "upgrade with the previous handlers of the processors, and change them afterwards (docs/operate/upgrade.md, \"Processors of 0.11\")");
