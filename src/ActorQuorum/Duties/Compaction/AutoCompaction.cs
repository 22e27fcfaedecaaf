using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Requests;

namespace ActorQuorum.Duties.Compaction;

/// <summary>
/// Compacts the history when it is old, or when the store nears its quota. Every node tracks the age of each revision, but only the leader
/// proposes compactions. Nothing is proposed unless there are old revisions to remove, so the log of an idle cluster does not grow.
/// </summary>
internal sealed class AutoCompaction(DutyContext context) : IDuty
{
    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(1);

    private readonly CompactionSchedule _schedule = new(context.Node.Options.Compaction, () => context.Node.Store.Gaps);
    private readonly LeaderCommand _command = new(context);
    private TimeSpan _next;

    public void Tick()
    {
        if (context.Now < _next) return;
        _next = context.Now + s_period;
        var view = context.State.View;
        Compact(Math.Max(_schedule.Find(context.Now, view.Revision, view.Compacted) ?? 0, context.State.SurplusRevision));
    }

    public void Handle(object message)
    {
        if (message is StateApplied) Compact(context.State.SurplusRevision);
    }

    private void Compact(long revision)
    {
        if (revision > Math.Max(0, context.State.View.Compacted) && _command.IsReady)
            _command.Send(Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }, Caller.Process));
    }
}
