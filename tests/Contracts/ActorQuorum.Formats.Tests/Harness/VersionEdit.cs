using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Formats.Tests.Harness;

/// <summary>Raises one version byte of a file. With new checksums, the file has a newer format. Without them, it is damaged.</summary>
/// <param name="Pattern">Matches the name of the file.</param>
/// <param name="Problem">A part of the expected error message.</param>
/// <param name="Raise">Changes the byte, and returns an action that corrects the checksums.</param>
internal sealed record VersionEdit(string Pattern, string Problem, Func<byte[], Action> Raise)
{
    private const byte Newer = 99;
    private const int HeaderVersion = 8;
    private const int EntryKindOffset = RecordPayload.EntryHeaderBytes - 1;

    /// <summary>The version follows eight zeros.</summary>
    private const int MembershipVersion = 8;

    /// <summary>The membership follows the index, the term and its own length.</summary>
    private const int SnapshotMembership = SnapshotHeader.FixedBytes + 18;

    public static IReadOnlyDictionary<string, VersionEdit> All { get; } = new Dictionary<string, VersionEdit>
    {
        ["segment header"] = new("*.wal", "the log has format 99", bytes => Set(bytes, HeaderVersion, () => SealHeader(bytes, 64))),
        ["record kind"] = InRecord("a record has the unknown kind 99", record => record.Kind == RecordKind.State, offset: -5),
        ["snapshot record"] = InRecord("has the unknown meaning 99", record => record.Kind == RecordKind.Snapshot, offset: 0),
        ["entry kind"] = InRecord("an entry has the unknown kind 99", record => record.Kind == RecordKind.Entry, EntryKindOffset),
        ["membership in the log"] = InRecord("the membership has format 99", IsMembership, EntryKindOffset + 1 + MembershipVersion),
        ["snapshot file"] = InSnapshot("the snapshot has format 99", _ => HeaderVersion),
        ["membership in a snapshot"] = InSnapshot("the membership has format 99", _ => SnapshotMembership + MembershipVersion),
        ["state"] = InSnapshot("the state has format 99", bytes => ReadLength(bytes, 12) + SnapshotFormat.BlockHeaderBytes),
        ["identity"] = InText("identity", "the identity has format 9"),
        ["joined"] = InText("joined", "the join file has format 9"),
        ["epoch"] = InText("epoch", "the epoch file has format 9"),
    };

    /// <summary>Only logs with a level entry can be edited in this way.</summary>
    public static VersionEdit FeatureLevel { get; } =
        InRecord("raises the feature level to 99", record => record.Kind == RecordKind.LevelEntry, EntryKindOffset + 1);

    /// <summary>Changes the last matching file below the directory, and returns its path.</summary>
    public string Apply(string directory, bool withChecksums)
    {
        var path = Directory.GetFiles(directory, Pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal).Last();
        var bytes = File.ReadAllBytes(path);
        var seal = Raise(bytes);
        if (withChecksums) seal();
        File.WriteAllBytes(path, bytes);
        return path;
    }

    private static bool IsMembership(StoredRecord record) =>
        record.Kind == RecordKind.Entry && RecordPayload.TryReadEntry(record.Payload) is { Kind: EntryKind.Configuration } entry
        && MembershipEncoding.ReadVersion(entry.Payload.Span) > 1;

    /// <remarks>The offset is relative to the payload of the first matching record.</remarks>
    private static VersionEdit InRecord(string problem, Func<StoredRecord, bool> matches, int offset) => new("*.wal", problem, bytes =>
    {
        var record = Segment.ReadRecords(bytes).First(matches);
        var seed = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(60));
        return Set(bytes, record.PayloadOffset + offset, () =>
            WriteCrc(bytes, record.Offset + 4, Crc32C.Append(seed, bytes.AsSpan(record.Offset + 8, record.SizeBytes - 8))));
    });

    private static VersionEdit InSnapshot(string problem, Func<byte[], int> findOffset) =>
        new("*.snap", problem, bytes => Set(bytes, findOffset(bytes), () => SealSnapshot(bytes)));

    private static VersionEdit InText(string name, string problem) => new(name, problem, bytes =>
    {
        bytes[Array.IndexOf(bytes, (byte)'\n') - 1] = (byte)'9';
        var line = bytes.AsSpan().LastIndexOf("checksum "u8);
        return () => Encoding.ASCII.GetBytes($"checksum {Crc32C.Append(0, bytes.AsSpan(0, line)):x8}").CopyTo(bytes, line);
    });

    private static Action Set(byte[] bytes, int offset, Action seal)
    {
        bytes[offset] = Newer;
        return seal;
    }

    private static uint SealHeader(byte[] bytes, int length) => WriteCrc(bytes, length - 4, Crc32C.Append(0, bytes.AsSpan(0, length - 4)));

    private static void SealSnapshot(byte[] bytes)
    {
        var at = ReadLength(bytes, 12);
        var crc = SealHeader(bytes, at);
        for (var length = -1; length != 0; at += SnapshotFormat.BlockHeaderBytes + length)
        {
            length = ReadLength(bytes, at);
            var data = bytes.AsSpan(at + SnapshotFormat.BlockHeaderBytes, length == 0 ? sizeof(long) : length);
            crc = WriteCrc(bytes, at + 4, Crc32C.Append(Crc32C.Append(crc, bytes.AsSpan(at, 4)), data));
        }

        SHA256.HashData(bytes.AsSpan(..^SnapshotFormat.HashBytes)).CopyTo(bytes.AsSpan(^SnapshotFormat.HashBytes));
    }

    private static int ReadLength(byte[] bytes, int offset) => BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(offset));

    private static uint WriteCrc(byte[] bytes, int offset, uint crc)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(offset), crc);
        return crc;
    }
}
