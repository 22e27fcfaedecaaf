using ActorQuorum.Actors.Shared;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Views;
using Akka.Actor;
using Google.Protobuf;

namespace ActorQuorum.Actors.Processors;

/// <summary>
/// A job that runs a batch of processor commands (calls of users' command handlers) against the leader's applied state, and encodes their
/// <i>outcomes</i> (writes and results) for replication through the log.
/// </summary>
/// <remarks>
/// <see cref="ProcessorGate"/> creates the job, <see cref="HandlerThread"/> runs it, and the finished job is sent to the
/// <see cref="ElectionActor"/> as a message. All other writes wait meanwhile, so the job stops early when it reaches a time or size limit.
/// </remarks>
internal sealed class ProcessorEvaluation(
    ActorHost host, ReplicaView replica, LimitOptions limits, WriteDeduplicator deduplicator, ProcessorSet processors,
    HandlerThread thread, PublishedState state, ReadOnlyMemory<byte>[] commands) : IHandlerJob
{
    public const int MaxCommands = 256;

    /// <summary>No further handler starts once the outcomes have this size.</summary>
    private const int MaxBytes = 256 << 10;

    private const int MinPartBytes = 256;

    /// <summary>No further handler starts after this time.</summary>
    private static readonly TimeSpan s_maxDuration = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// If the previous process died during a command, the node rejects that command for this long after the restart. The ban expires
    /// because the command may be innocent: the process may just have been killed.
    /// </summary>
    private static readonly TimeSpan s_fatalCallTime = TimeSpan.FromMinutes(10);

    /// <summary>Keeps the state's SSTables from being deleted until the job ends.</summary>
    private readonly IDisposable? _files = state.View.Index.Older.Pin();
    private readonly OutcomeBatch _batch = new();
    private readonly HashSet<(long Session, long Number)> _writeNumbers = [];
    private readonly HashSet<Bytes> _idempotencyKeys = [];

    /// <summary>How many of the commands have an outcome. Zero if the first one needs data that cannot be read now.</summary>
    public int Count => _batch.Outcomes.Count;

    /// <summary>The encoded outcomes, split into parts that each fit in a log entry.</summary>
    public List<ReadOnlyMemory<byte>> Parts { get; private set; } = [];

    public bool IsUrgent => true;

    public void Run()
    {
        var draft = new ProcessorDraft(state.View.Index, state.View.Revision, processors);
        var startedAt = host.Now;
        var sizeBytes = 0;
        foreach (var command in commands)
        {
            if (Evaluate(draft, command) is not { } outcome) return;
            Add(outcome);
            sizeBytes += outcome.CalculateSize();
            if (sizeBytes >= MaxBytes || host.Now - startedAt >= s_maxDuration) return;
        }
    }

    public void End(bool hasHung)
    {
        if (hasHung) Add(Fail(ProcessorRejection.TimedOut(ProcessFields.Of(commands[Count]).Name, thread.TimeLimit)));
        _files?.Dispose();
        Parts = OutcomeParts.Encode(_batch, Math.Max(MinPartBytes, Math.Min(limits.AppendSizeBytes, limits.RequestSizeBytes) / 2));
        host.Election.Tell(this);
    }

    private static CommandOutcome Fail(Rejection rejection) =>
        new() { Source = OutcomeSource.Leader, Code = rejection.Code, Error = rejection.Error };

    /// <summary>
    /// Returns a negative call ID that is the same for all retries of a command, based on its idempotency key, write number or content.
    /// </summary>
    private static long ComputeCallId(ReadOnlyMemory<byte> command)
    {
        var envelope = WriteEnvelope.Open(command, out _);
        var id = !envelope.Key.IsEmpty ? Crc32C.Append(0, envelope.Key.Span)
            : envelope.Number is { } write ? unchecked(write.Session + write.Number)
            : Crc32C.Append(0, command.Span);

        // Map the ID into the lower half of the negative numbers, away from log indexes and the crash marker's special values.
        return long.MinValue + (id & (long.MaxValue >> 1));
    }

    private void Add(CommandOutcome outcome)
    {
        outcome.Command = UnsafeByteOperations.UnsafeWrap(commands[Count]);
        _batch.Outcomes.Add(outcome);
    }

    /// <summary>Runs one command. Returns null if it needs a value that cannot be read now, but may still be repaired.</summary>
    private CommandOutcome? Evaluate(ProcessorDraft draft, ReadOnlyMemory<byte> command)
    {
        if (IsDecidedByStore(command)) return new() { Source = OutcomeSource.Store };
        var fields = ProcessFields.Of(command);
        var name = fields.Name;
        var call = ComputeCallId(command);
        if (thread.CountHungCalls(name) >= HandlerThread.MaxHungCalls) return Fail(ProcessorRejection.KeepsHanging(name, replica.Name));
        if (thread.HangsRepeatedly(name, fields.Payload)) return Fail(ProcessorRejection.CommandHangs(name, replica.Name));
        if (thread.CrashMarker.FatalCalls.Contains(call) && host.Now < s_fatalCallTime)
        {
            thread.Problems.OnCrashed(name);
            return Fail(ProcessorRejection.Crashed(name, replica.Name));
        }

        try
        {
            thread.CrashMarker.Begin(call);
            return thread.Call(name, fields.Payload, () => draft.Evaluate(fields, state.AppliedIndex + 1));
        }
        catch (ValueUnavailableException failure)
        {
            // If no member has the value any more, the command fails for good. Otherwise the value may still be repaired.
            return failure.Value is { } value && replica.Values!.RepairQueue.Lost.Contains(value) ? Fail(Rejection.ValueLost) : null;
        }
    }

    /// <summary>
    /// Returns whether the command is a duplicate or is not permitted. Its handler is then skipped, and the store decides the result when
    /// it applies the entry.
    /// </summary>
    private bool IsDecidedByStore(ReadOnlyMemory<byte> command)
    {
        var envelope = WriteEnvelope.Open(command, out _);
        if (envelope.Number is { } write && !_writeNumbers.Add((write.Session, write.Number))) return true;
        if (!envelope.Key.IsEmpty && !_idempotencyKeys.Add(envelope.Key)) return true;

        // The remaining cases: a retry of an applied command, a malformed command, a caller without permission, or an alarm that forbids
        // the write.
        return deduplicator.FindEarlierResult(command) is not null
            || !Command.TryDecode(command, out var kind, out var request, out var caller)
            || (AccessRules.CheckRoot(state.View.Auth, caller) ?? state.View.Alarms.Restrict(kind, request)) is not null;
    }
}
