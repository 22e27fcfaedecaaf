using ActorQuorum.Actors.Requests;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.KeyValues.History;
using Akka.Actor;

namespace ActorQuorum.Actors;

/// <content>
/// Automatic compaction. Every node tracks the age of each revision, but only the leader proposes compactions. Nothing is proposed
/// unless there are old revisions to remove, so the log of an idle cluster does not grow.
/// </content>
internal sealed partial class NodeActor
{
    private static readonly TimeSpan s_compactionPeriod = TimeSpan.FromSeconds(1);

    private readonly LeaderCommand _compaction = new(long.MinValue);
    private TimeSpan _nextCompaction;

    /// <summary>Null if automatic compaction is disabled.</summary>
    public CompactionSchedule? Compaction { get; init; }

    private void CompactIfDue()
    {
        if (Compaction is null || context.Now < _nextCompaction) return;
        _nextCompaction = context.Now + s_compactionPeriod;
        var due = Compaction.Find(context.Now, tally.Revision, tally.CompactedRevision) ?? 0;
        if (Math.Max(due, tally.SurplusRevision) is > 0 and var revision) ProposeCompaction(revision);
    }

    private void ProposeCompaction(long revision)
    {
        if (!IsLeading || !_compaction.IsReady(tally.AppliedIndex) || revision <= tally.CompactedRevision) return;
        var command = Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }, Caller.Process);
        context.Election.Tell(_compaction.Send(command, view.Core.Term));
    }
}
