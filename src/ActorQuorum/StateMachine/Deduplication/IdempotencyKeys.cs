using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Deduplication;

/// <summary>A write with an idempotency key.</summary>
/// <param name="Key">A hash of the owner and the key.</param>
/// <param name="Fingerprint">A checksum of the request, which reveals a key that is used for two different writes.</param>
internal readonly record struct KeyedWrite(UInt128 Key, uint Fingerprint)
{
    public static KeyedWrite Create(string owner, ReadOnlySpan<byte> key, CommandKind kind, ReadOnlyMemory<byte> request)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];

        // UTF-8 never contains the byte 0xff, so two different pairs never give the same input.
        SHA256.HashData([.. Encoding.UTF8.GetBytes(owner), 0xff, .. key], hash);

        // The server chooses a new lease ID for each attempt of a grant, so only the TTL identifies the request.
        var fingerprint = kind == CommandKind.LeaseGrant && LeaseFields.Read(request, out var lease) is null
            ? (uint)lease.GrantedTtlSeconds
            : Crc32C.Append((uint)kind, request.Span);
        return new(BinaryPrimitives.ReadUInt128LittleEndian(hash), fingerprint);
    }
}

/// <summary>
/// The replicated table that maps each idempotency key to the result of its successful write, so that a retry with the same key is not
/// applied again. It is part of <see cref="DeduplicationTables"/>. A full table rejects new keys, because evicting an old one early could
/// let its write be applied twice.
/// </summary>
internal sealed class IdempotencyKeys
{
    public const int MaxCount = 256 << 10;

    private const int BytesPerKey = 220;

    private readonly Dictionary<UInt128, StoredResult> _byKey = [];
    private readonly Queue<StoredResult> _byAge = new();
    private readonly ResultBudget _resultBudget = new(32 << 20);

    public bool IsFull => _byKey.Count >= MaxCount;

    public long SizeBytes => ((long)_byKey.Count * BytesPerKey) + _resultBudget.SizeBytes;

    /// <summary>The log index of the oldest write, or zero if there is none.</summary>
    public long OldestIndex => _byAge.TryPeek(out var oldest) ? oldest.Index : 0;

    public ulong Checksum { get; private set; }

    /// <summary>Returns the original result, an error if the key was used for a different request, or null if the key is new.</summary>
    public CommandResult? Find(in KeyedWrite write) => _byKey.GetValueOrDefault(write.Key) switch
    {
        null => null,
        var stored => stored.Write == write ? stored.Result : Rejection.IdempotencyKeyReused.At(stored.Result.Revision),
    };

    public void Add(in KeyedWrite write, long index, CommandResult result) => Add(new(write, index, _resultBudget.Keep(result)));

    /// <summary>Forgets the writes at or before a log index.</summary>
    public void ForgetUpTo(long index)
    {
        while (_byAge.TryPeek(out var oldest) && oldest.Index <= index)
        {
            _byKey.Remove(_byAge.Dequeue().Write.Key);
            _resultBudget.Release(oldest.Result);
            Checksum -= oldest.Hash;
        }
    }

    /// <summary>Copies the table for a snapshot. Each of the returned steps writes a small part of the copy.</summary>
    public IEnumerable<Action<ISnapshotSink>> Capture()
    {
        var all = _byAge.ToArray();
        return all.Select(stored => (Action<ISnapshotSink>)stored.WriteTo).Prepend(sink => sink.WriteNumber(all.Length));
    }

    public static IdempotencyKeys ReadFrom(ISnapshotSource source)
    {
        var table = new IdempotencyKeys();
        Span<byte> key = stackalloc byte[16];
        for (var (count, previous) = (source.ReadNumber(), 1L); count > 0; count--)
        {
            source.Read(key);
            var write = new KeyedWrite(BinaryPrimitives.ReadUInt128LittleEndian(key), (uint)source.ReadNumber());
            var stored = new StoredResult(write, source.ReadNumber(), table._resultBudget.Read(source));
            if (stored.Index < previous || table.IsFull || table._byKey.ContainsKey(write.Key))
                throw source.CorruptionError("its idempotency keys are out of order, repeated or too many");
            previous = stored.Index;
            table.Add(stored);
        }

        return table;
    }

    private void Add(StoredResult stored)
    {
        _byKey.Add(stored.Write.Key, stored);
        _byAge.Enqueue(stored);
        Checksum += stored.Hash;
    }

    private sealed record StoredResult(KeyedWrite Write, long Index, CommandResult Result)
    {
        public ulong Hash => RecordHash.Of((long)Write.Key, (long)(Write.Key >> 64), Write.Fingerprint, Index, Result.Revision);

        public void WriteTo(ISnapshotSink sink)
        {
            Span<byte> key = stackalloc byte[16];
            BinaryPrimitives.WriteUInt128LittleEndian(key, Write.Key);
            sink.Write(key);
            sink.WriteNumbers(Write.Fingerprint, Index);
            ResultBudget.Write(sink, Result);
        }
    }
}
