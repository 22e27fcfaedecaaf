using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Calls this member's handlers before it applies the leader's outcomes, and reports a difference. The calls decide nothing. So they are
/// left out if they would hold the member up: after a hang, after a crash, and while entries have waited for too long.
/// </summary>
internal sealed class OutcomeCheck(ActorHost context, Replica node, HandlerThread thread)
{
    /// <summary>A slow entry and those after it are compared behind the applied state, up to this number. Each keeps its view.</summary>
    private const int MaxJobsBehind = 64;

    /// <summary>One crash can be a kill, or one bad command. After two in a row, the build is the likely cause.</summary>
    private readonly bool _keepsCrashing = thread.Note.FatalCalls is [.., > 0, > 0];

    private long _checkedIndex;
    private volatile bool _isAwaited;
    private int _jobsBehind;

    public bool IsAwaited => _isAwaited;

    public ProcessorProblems Problems => thread.Problems;

    /// <summary>Returns true if the next entry must wait for its handlers. <see cref="ApplyMore"/> follows them.</summary>
    public bool TryBegin(Entry entry, TimeSpan waitingSince)
    {
        if (entry.Index <= _checkedIndex || !OutcomeParts.Is(entry.Payload.Span)) return false;
        _checkedIndex = entry.Index;
        if (node.Store.Outcomes.Read(entry.Index, entry.Payload[Command.PrefixBytes..]) is not { } batch) return false;
        if (thread.Note.FatalCalls.Contains(entry.Index))
        {
            var names = batch.Outcomes.Select(outcome => ProcessFields.Of(outcome.Command.Memory).Name).Distinct();
            thread.Problems.OnCrashed(string.Join("' or '", names));

            // A later restart would replay the entry again.
            context.Storage.Tell(new SnapshotNeeded(entry.Index));
            return false;
        }

        if (_keepsCrashing) thread.Problems.OnKeepsCrashing();
        if (_keepsCrashing || context.Now - waitingSince > thread.TimeLimit) return false;
        var jobsBehind = Volatile.Read(ref _jobsBehind);
        var isAwaited = jobsBehind == 0 ? !batch.IsSlow : jobsBehind >= MaxJobsBehind;
        if (isAwaited) _isAwaited = true;
        else Interlocked.Increment(ref _jobsBehind);
        thread.Add(new Job(this, node.Store.View, batch, entry.Index, isAwaited));
        return isAwaited;
    }

    private void Compare(KeyValueView view, OutcomeBatch batch, long index)
    {
        var draft = new ProcessorDraft(view.Index, view.Revision, node.Store.Handlers);
        var endsAt = context.Now + thread.TimeLimit;
        thread.Note.Begin(index);
        foreach (var logged in batch.Outcomes)
        {
            if (context.Now > endsAt) return;
            var fields = ProcessFields.Of(logged.Command.Memory);
            var name = fields.Name;
            if (logged.Source != OutcomeSource.Handler || !node.Store.Handlers.TryFind(name, out _) || thread.CountHungCalls(name) > 0)
            {
                draft.Adopt(logged);
                continue;
            }

            // An entry from before the restart can come from an earlier build.
            var isSame = thread.Call(name, () => draft.Compare(fields, index, logged));
            if (!isSame && index > node.Storage.RecoveredIndex) thread.Problems.OnDiffers(name);
        }
    }

    private void OnEnded(bool wasAwaited)
    {
        if (wasAwaited) _isAwaited = false;
        else Interlocked.Decrement(ref _jobsBehind);
        context.Storage.Tell(ApplyMore.Instance);
    }

    private sealed class Job(OutcomeCheck check, KeyValueView view, OutcomeBatch batch, long index, bool isAwaited) : IHandlerJob
    {
        private readonly IDisposable? _files = view.Index.Older.Pin();

        public void Run()
        {
            try
            {
                check.Compare(view, batch, index);
            }
            catch (ValueUnavailableException)
            {
                // The read has reported the damage, and the outcomes do not need the data.
            }
        }

        public void End(bool hasHung)
        {
            _files?.Dispose();
            check.OnEnded(isAwaited);
        }
    }
}
