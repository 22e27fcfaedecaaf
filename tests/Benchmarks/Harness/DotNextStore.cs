using System.Buffers;
using System.Runtime.InteropServices;
using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>A dictionary as a DotNext state machine. A log entry is one record: an 8-byte key and a 100-byte value.</summary>
internal sealed class DotNextStore(string directory) : SimpleStateMachine(new(directory))
{
    public const int KeyBytes = sizeof(long);
    public const int RecordBytes = KeyBytes + 100;

    // ActorQuorum's default.
    private const int EntriesPerSnapshot = 100_000;

    private readonly Dictionary<long, byte[]> _records = [];

    protected override ValueTask<bool> ApplyAsync(LogEntry entry, CancellationToken token)
    {
        if (!entry.TryGetPayload(out var payload)) throw new InvalidDataException($"Entry {entry.Index} has no payload.");
        if (!payload.IsEmpty) Put(payload.ToArray());
        return new(entry.Index % EntriesPerSnapshot == 0);
    }

    protected override ValueTask PersistAsync(IAsyncBinaryWriter writer, CancellationToken token)
    {
        var snapshot = new ArrayBufferWriter<byte>(Math.Max(1, _records.Count * RecordBytes));
        foreach (var record in _records.Values) snapshot.Write(record);
        return writer.Invoke(snapshot.WrittenMemory, token);
    }

    protected override async ValueTask RestoreAsync(FileInfo snapshotFile, CancellationToken token)
    {
        _records.Clear();
        foreach (var record in (await File.ReadAllBytesAsync(snapshotFile.FullName, token)).Chunk(RecordBytes)) Put(record);
    }

    private void Put(byte[] record) => _records[MemoryMarshal.Read<long>(record)] = record;
}
