using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Views;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// Detects non-deterministic or mismatched processors (users' command handlers). The leader runs each handler and replicates its outcome.
/// This class reruns the handler on another member, for <c>EntryApplier</c>, and reports a problem if the outcomes differ.
/// </summary>
/// <remarks>
/// The comparison is only diagnostic, so it runs in the background on a view of the state before the entry, and applying never waits for
/// it. When the handlers cannot keep up, entries are skipped (load shedding), because each waiting comparison pins its view and that view's
/// SSTables.
/// </remarks>
internal sealed class OutcomeCheck(ActorHost host, ReplicaView replica, KeyValueStore store, ILogger logger, HandlerThread thread)
{
    private const int MaxBacklog = 128;
    private const int MaxBacklogBytes = 16 << 20;

    /// <summary>
    /// Whether the last two processes both died during a comparison. One crash can be a kill or a bad command, but two suggest a faulty
    /// build. In <c>FatalCalls</c>, a comparison has its log index as the call ID, and all other handler calls have negative IDs.
    /// </summary>
    private readonly bool _keepsCrashing = thread.CrashMarker.FatalCalls is [.., > 0, > 0];

    private int _backlog;
    private int _backlogBytes;

    public ProcessorProblems Problems => thread.Problems;

    private ProcessorSet Processors => field ??= store.Handlers.WithFailureCallback(LogFailure);

    /// <summary>
    /// Reports by log index that the previous process died during a comparison, if a snapshot already covers that entry. Otherwise the
    /// entry is replayed, and <see cref="Schedule"/> reports the crash with the processor's name. Call this method once, at the start.
    /// </summary>
    public void ReportEarlierCrash()
    {
        if (thread.CrashMarker.FatalCalls is [.., > 0 and var index] && index <= replica.State.AppliedIndex)
            Problems.OnCrashedAt(index);
    }

    /// <summary>Queues the comparison of a command entry. Call this method once, just before the entry is applied.</summary>
    public void Schedule(Entry entry)
    {
        if (!OutcomeParts.Is(entry.Payload.Span)) return;
        if (store.Outcomes.Read(entry.Index, entry.Payload[Command.PrefixBytes..]) is not { } batch) return;
        if (thread.CrashMarker.FatalCalls.Contains(entry.Index))
        {
            var names = batch.Outcomes.Select(outcome => ProcessFields.Of(outcome.Command.Memory).Name).Distinct();
            Problems.OnCrashed(string.Join("' or '", names));
            return;
        }

        if (_keepsCrashing) Problems.OnKeepsCrashing();

        // Skip entries from before the restart, because an earlier build of the handler may have produced them, and a difference would then
        // mean nothing.
        if (_keepsCrashing || entry.Index <= replica.RecoveredIndex) return;
        if (Volatile.Read(ref _backlog) >= MaxBacklog || Volatile.Read(ref _backlogBytes) >= MaxBacklogBytes) return;
        var job = new Job(this, store.View, batch, entry.Index, host.Now + thread.TimeLimit);
        ChangeBacklog(1, job.SizeBytes);
        thread.Add(job);
    }

    private void Compare(KeyValueView view, OutcomeBatch batch, long index, TimeSpan expiresAt)
    {
        // The draft is a scratch copy of the state, in which each command sees the writes of the previous ones.
        var draft = new ProcessorDraft(view.Index, view.Revision, Processors);
        thread.CrashMarker.Begin(index);
        foreach (var logged in batch.Outcomes)
        {
            if (host.Now > expiresAt || thread.HasUrgentJob || replica.IsStopping) return;
            var fields = ProcessFields.Of(logged.Command.Memory);
            var name = fields.Name;

            // Take the leader's outcome without a comparison if no handler produced it, if this node lacks the processor, or if the
            // processor hangs here.
            if (logged.Source != OutcomeSource.Handler || !Processors.TryFind(name, out _) || thread.CountHungCalls(name) > 0)
                draft.ApplyLogged(logged);
            else if (!thread.Call(name, fields.Payload, () => draft.Compare(fields, index, logged)))
                Problems.OnDiffers(name);
        }
    }

    private void ChangeBacklog(int jobs, int sizeBytes)
    {
        Interlocked.Add(ref _backlog, jobs);
        Interlocked.Add(ref _backlogBytes, sizeBytes);
    }

    private void LogFailure(string processor, long index, Exception cause) => logger.LogWarning(
        cause, "{Node}: processor {Processor} failed in the comparison run for entry {Index}, which does not affect the leader's outcome",
        replica.Name, processor, index);

    private sealed class Job(OutcomeCheck check, KeyValueView view, OutcomeBatch batch, long index, TimeSpan expiresAt) : IHandlerJob
    {
        /// <summary>Keeps the view's SSTables from being deleted until the job ends.</summary>
        private readonly IDisposable? _files = view.Index.Older.Pin();

        public int SizeBytes { get; } = batch.CalculateSize();

        public bool IsUrgent => false;

        public void Run()
        {
            try
            {
                check.Compare(view, batch, index, expiresAt);
            }
            catch (ValueUnavailableException)
            {
                // The handler read a value that was compacted meanwhile or is corrupt (the read itself reports corruption). Skip the
                // comparison, since applying the entry does not depend on it.
            }
        }

        public void End(bool hasHung)
        {
            _files?.Dispose();
            check.ChangeBacklog(-1, -SizeBytes);
        }
    }
}
