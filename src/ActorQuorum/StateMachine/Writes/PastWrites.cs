using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Writes;

/// <summary>One attempt of a write that has a number, a key or both.</summary>
internal readonly record struct WriteAttempt(string Owner, WriteNumber? Number, KeyedWrite? Keyed)
{
    public static WriteAttempt Create(in WriteEnvelope envelope, in Caller caller, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        var owner = caller.User ?? "";
        return new(owner, envelope.Number, envelope.Key.IsEmpty ? null : KeyedWrite.Create(owner, envelope.Key.Span, kind, request));
    }
}

/// <summary>A summary of the past writes, for a view.</summary>
/// <param name="Checksum">The checksum of both tables.</param>
/// <param name="OldestSessionUse">The log index at which the idlest session was last used, or zero.</param>
/// <param name="OldestKey">The log index of the oldest idempotency key, or zero.</param>
/// <param name="SealIndex">The log index of the last <see cref="CommandKind.ForgetWrites"/>, or zero.</param>
/// <param name="Seal">The checksum after that command. Members can compare it while further writes arrive.</param>
internal readonly record struct WriteSummary(ulong Checksum, long OldestSessionUse, long OldestKey, long SealIndex, ulong Seal);

/// <summary>
/// Recognizes the retries of writes (docs/internals/state-machine.md, "Writes that happen once"). One thread applies commands, and any
/// thread can call <see cref="Find"/>.
/// </summary>
internal sealed class PastWrites
{
    private readonly Lock _gate = new();
    private (long Index, ulong Checksum) _seal;

    public WriteSessions Sessions { get; private init; } = new();

    public IdempotencyKeys Keys { get; private init; } = new();

    public WriteSummary Summary => new(Checksum, Sessions.OldestUse, Keys.OldestIndex, _seal.Index, _seal.Checksum);

    private ulong Checksum => Sessions.Checksum + Keys.Checksum;

    /// <summary>Encodes <see cref="CommandKind.ForgetWrites"/>: the last log index of the sessions, and of the keys, to forget.</summary>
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

    /// <summary>Whether an attempt has no result, and is too old for any later entry. Any thread can call this.</summary>
    public bool IsExpired(in WriteAttempt attempt)
    {
        lock (_gate) return Find(attempt, isAuthenticated: true) is null && Check(attempt, index: long.MaxValue) is not null;
    }

    /// <summary>Returns why an attempt without an earlier result cannot be applied at an index, or null if it can.</summary>
    public Refusal? Check(in WriteAttempt attempt, long index) =>
        attempt.Number is { } number && !Sessions.IsNew(number, attempt.Owner, index) ? Refusal.SessionExpired : null;

    /// <summary>
    /// Remembers a result. A session keeps an error too, so that a late copy of the write cannot succeed after the caller has seen the
    /// error. A key does not, so that the caller can try again with it.
    /// </summary>
    public void Add(in WriteAttempt attempt, long index, CommandResult result)
    {
        lock (_gate)
        {
            if (attempt.Number is { } number) Sessions.Add(number, attempt.Owner, index, result);
            if (attempt.Keyed is { } keyed && result.Error?.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal) != false)
                Keys.Add(keyed, index, result);
        }
    }

    /// <summary>
    /// Remembers in the session what a key has answered. Otherwise a late copy of this attempt would be applied once the key has expired.
    /// Returns false if the session needs no change.
    /// </summary>
    public bool AddRepeat(in WriteAttempt attempt, long index, CommandResult result)
    {
        if (attempt.Number is not { } number || Sessions.Find(number, attempt.Owner) is not null) return false;
        if (Check(attempt, index) is not null) return false;
        Add(attempt with { Keyed = null }, index, result);
        return true;
    }

    public Refusal? Forget(ReadOnlySpan<byte> request, long index)
    {
        if (request.Length != 2 * sizeof(long)) return Refusal.MalformedMessage;
        lock (_gate)
        {
            Sessions.ForgetUpTo(BinaryPrimitives.ReadInt64LittleEndian(request));
            Keys.ForgetUpTo(BinaryPrimitives.ReadInt64LittleEndian(request[sizeof(long)..]));
        }

        _seal = (index, Checksum);
        return null;
    }

    /// <summary>Copies the tables, and returns the steps that write the copy. Returns null if there has never been such a write.</summary>
    public IEnumerable<Action<ISnapshotSink>>? Capture()
    {
        var seal = _seal;
        return Summary == default ? null : Sessions.Capture().Concat(Keys.Capture()).Append(sink =>
        {
            sink.WriteNumber(seal.Index);
            sink.WriteId((long)seal.Checksum);
        });
    }

    public static PastWrites ReadFrom(ISnapshotSource source) => new()
    {
        Sessions = WriteSessions.ReadFrom(source),
        Keys = IdempotencyKeys.ReadFrom(source),
        _seal = (source.ReadNumber(), (ulong)source.ReadId()),
    };
}
