using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Deduplication;

/// <summary>Identifies a write for deduplication: by its sequence number in a client session, by an idempotency key, or by both.</summary>
/// <param name="Owner">The name of the user who sent the write, or an empty string.</param>
/// <param name="Number">The session and sequence number, if any.</param>
/// <param name="Keyed">The idempotency key, if any.</param>
internal readonly record struct WriteAttempt(string Owner, WriteNumber? Number, KeyedWrite? Keyed)
{
    public static WriteAttempt Create(in WriteEnvelope envelope, in Caller caller, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        var owner = caller.User ?? "";
        return new(owner, envelope.Number, envelope.Key.IsEmpty ? null : KeyedWrite.Create(owner, envelope.Key.Span, kind, request));
    }
}

/// <summary>A summary of the deduplication tables, which is published with each read view.</summary>
/// <param name="Checksum">The checksum of both tables.</param>
/// <param name="OldestSessionUse">The log index at which the least recently used session was last used, or zero.</param>
/// <param name="OldestKey">The log index of the oldest idempotency key, or zero.</param>
/// <param name="CheckpointIndex">
/// The log index of the last <see cref="CommandKind.ForgetWrites"/>, which serves as a checkpoint, or zero.
/// </param>
/// <param name="CheckpointChecksum">
/// The checksum at that checkpoint. Members can compare it even while further writes change the tables.
/// </param>
internal readonly record struct DeduplicationSummary(
    ulong Checksum, long OldestSessionUse, long OldestKey, long CheckpointIndex, ulong CheckpointChecksum);

/// <summary>
/// The replicated tables that make retried writes take effect exactly once (Raft dissertation §6.3). <see cref="WriteSessions"/> remembers
/// results by client session and sequence number, and <see cref="IdempotencyKeys"/> by idempotency key. Old entries expire through a
/// <see cref="CommandKind.ForgetWrites"/> command, so that all members drop them at the same log index. One thread applies commands, and
/// any thread can call <see cref="Find"/>.
/// </summary>
internal sealed class DeduplicationTables
{
    private readonly Lock _gate = new();
    private (long Index, ulong Checksum) _checkpoint;

    public WriteSessions Sessions { get; private init; } = new();

    public IdempotencyKeys Keys { get; private init; } = new();

    public DeduplicationSummary Summary => new(Checksum, Sessions.OldestUse, Keys.OldestIndex, _checkpoint.Index, _checkpoint.Checksum);

    private ulong Checksum => Sessions.Checksum + Keys.Checksum;

    /// <summary>
    /// Encodes a <see cref="CommandKind.ForgetWrites"/> command, which expires the sessions and the idempotency keys that were last used at
    /// or before the given log indexes.
    /// </summary>
    public static ReadOnlyMemory<byte> EncodeForget(long sessionsUpTo, long keysUpTo)
    {
        var buffer = new byte[Command.PrefixBytes + (2 * sizeof(long))];
        BinaryPrimitives.WriteInt64LittleEndian(buffer.AsSpan(Command.PrefixBytes), sessionsUpTo);
        BinaryPrimitives.WriteInt64LittleEndian(buffer.AsSpan(Command.PrefixBytes + sizeof(long)), keysUpTo);
        return Command.AddPrefix(buffer, CommandKind.ForgetWrites, Caller.Process);
    }

    /// <summary>Returns the result of an earlier attempt, or null.</summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="isAuthenticated">Whether the caller is allowed to use the owner's keys.</param>
    public CommandResult? Find(in WriteAttempt attempt, bool isAuthenticated)
    {
        lock (_gate)
        {
            return (attempt.Number is { } number ? Sessions.Find(number, attempt.Owner) : null)
                ?? (attempt.Keyed is { } keyed && isAuthenticated ? Keys.Find(keyed) : null);
        }
    }

    /// <summary>
    /// Whether an attempt has no remembered result, and is too old to be applied at any later log index. Any thread can call this.
    /// </summary>
    public bool IsExpired(in WriteAttempt attempt)
    {
        lock (_gate) return Find(attempt, isAuthenticated: true) is null && Check(attempt, index: long.MaxValue) is not null;
    }

    /// <summary>Returns why an attempt without an earlier result cannot be applied at an index, or null if it can.</summary>
    public Rejection? Check(in WriteAttempt attempt, long index) =>
        attempt.Number is { } number && !Sessions.IsNew(number, attempt.Owner, index) ? Rejection.SessionExpired : null;

    /// <summary>
    /// Remembers a result. A session also remembers an error, so that a delayed duplicate cannot succeed after the caller has seen that
    /// error. An idempotency key does not, so that the caller can retry with the same key.
    /// </summary>
    public void Add(in WriteAttempt attempt, long index, CommandResult result)
    {
        lock (_gate)
        {
            if (attempt.Number is { } number) Sessions.Add(number, attempt.Owner, index, result);

            // Remember the key if the write took effect: either Error is null (a success), or the error says that only the response is
            // unavailable.
            if (attempt.Keyed is { } keyed && result.Error?.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal) != false)
                Keys.Add(keyed, index, result);
        }
    }

    /// <summary>
    /// Copies a result that was found by idempotency key into the session, because otherwise a delayed duplicate of this attempt would be
    /// applied once the key has expired. Returns false if the session needs no change.
    /// </summary>
    public bool AddDuplicate(in WriteAttempt attempt, long index, CommandResult result)
    {
        if (attempt.Number is not { } number || Sessions.Find(number, attempt.Owner) is not null) return false;
        if (Check(attempt, index) is not null) return false;
        Add(attempt with { Keyed = null }, index, result);
        return true;
    }

    /// <summary>Applies a command from <see cref="EncodeForget"/>. Returns null unless the command is malformed.</summary>
    public Rejection? Forget(ReadOnlySpan<byte> request, long index)
    {
        if (request.Length != 2 * sizeof(long)) return Rejection.MalformedMessage;
        lock (_gate)
        {
            Sessions.ForgetUpTo(BinaryPrimitives.ReadInt64LittleEndian(request));
            Keys.ForgetUpTo(BinaryPrimitives.ReadInt64LittleEndian(request[sizeof(long)..]));
        }

        _checkpoint = (index, Checksum);
        return null;
    }

    /// <summary>
    /// Copies the tables for a snapshot, and returns the steps that write the copy. Returns null if the tables have never been used.
    /// </summary>
    public IEnumerable<Action<ISnapshotSink>>? Capture()
    {
        var checkpoint = _checkpoint;
        return Summary == default ? null : Sessions.Capture().Concat(Keys.Capture()).Append(sink =>
        {
            sink.WriteNumber(checkpoint.Index);
            sink.WriteId((long)checkpoint.Checksum);
        });
    }

    public static DeduplicationTables ReadFrom(ISnapshotSource source) => new()
    {
        Sessions = WriteSessions.ReadFrom(source),
        Keys = IdempotencyKeys.ReadFrom(source),
        _checkpoint = (source.ReadNumber(), (ulong)source.ReadId()),
    };
}
