using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <content>Skips revisions when a new cluster takes over the data of another one.</content>
internal sealed partial class KeyValueStore
{
    public RevisionGaps Gaps => Watches.Source.History.Gaps;

    private CommandResult SkipRevisions(ReadOnlyMemory<byte> request)
    {
        if (SkipCommand.Read(request.Span, out var skip) is { } refusal) return refusal.At(_revision);

        // The oldest gap is about to be removed, so a compaction must keep its revisions unreadable.
        if (Gaps.All is { Length: RevisionGaps.MaxCount } gaps && gaps[0].After > _compacted.Value) CompactTo(gaps[0].After);
        _revision = skip.ApplyTo(_revision);
        _index.History.SkipTo(_revision);

        // The old cluster may have renewed any lease after this data was saved.
        foreach (var lease in _index.Leases.All.Where(lease => lease.RemainingMilliseconds > 0)) RecordLeaseTime(lease, 0);
        _view = null;
        return Answer(ReadOnlyMemory<byte>.Empty);
    }
}
