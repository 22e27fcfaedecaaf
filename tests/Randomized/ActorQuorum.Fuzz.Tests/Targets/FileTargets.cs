using System.Buffers.Binary;
using System.Text;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;
using Record = ActorQuorum.Durability.Wal.Record;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class FileTargets
{
    private const string Directory = "log";
    private const string Snapshot = "snapshots/a";
    private static readonly string s_segment = Path.Combine(Directory, SegmentHeader.GetFileName(1));
    private static readonly byte[] s_log = SampleLog();
    private static readonly SegmentHeader s_header = SegmentHeader.Read(s_log, s_segment, out _);

    public static FuzzTarget Log { get; } = new("log records", [s_log, s_log[..SegmentHeader.SizeBytes]], static bytes =>
    {
        var disk = SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [s_segment] = bytes });
        WriteAheadLog.Open(
            disk, Directory, new() { ClusterId = s_header.ClusterId, Member = s_header.Member, Incarnation = s_header.Incarnation }, out _)
            .Dispose();
    })
    {
        ExpectedExceptions = [typeof(StorageDamagedException), typeof(NewerFormatException), typeof(DataDirectoryException)],
        Repair = RepairLog,
    };

    public static FuzzTarget Snapshots { get; } = new("snapshots", [.. SnapshotSamples()], static bytes =>
    {
        var disk = SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [Snapshot] = bytes });
        using var reader = new SnapshotReader(disk.Open(Snapshot, create: false), Snapshot, withHash: false);
        new KeyValueStore().BeginRestore().Read(reader);
        reader.Finish();
    })
    { ExpectedExceptions = [typeof(SnapshotDamagedException), typeof(NewerFormatException)], Repair = RepairSnapshot };

    public static FuzzTarget Configuration { get; } = new(
        "HOCON", [.. ConfigurationSamples()],
        static bytes => HoconReader.Resolve([HoconFiles.ReadText(Encoding.UTF8.GetString(bytes), "input.conf")]))
    {
        ExpectedExceptions = [typeof(ConfigurationException)],

        // Substitutions let a short text expand to a large result, up to the bounds in HoconLimits.
        FixedBytes = 512L << 20,
        Tokens = ClientTargets.ToTokens(
            "{", "}", "[", "]", "${", "${?", "}", "+=", "=", ":", "\"\"\"", "\"", "include ", "include required(file(\"b\"))",
            "#", "//", "\n", ".", ",", "a = ${a}", "\\u0000"),
    };

    private static byte[] SampleLog()
    {
        var cluster = new SimulatedCluster(1, seed: 1);
        var node = cluster.RunUntilLeader();
        foreach (var key in new[] { "a", "b", "c" })
        {
            var put = cluster.Put(node, key, "value");
            cluster.RunUntil(() => put.IsEnded, "the put has ended");
        }

        return node.Disk.Bytes(node.Disk.FilesUnder(node.LogDirectory)[0].Path);
    }

    private static IEnumerable<byte[]> SnapshotSamples()
    {
        foreach (var withUsers in new[] { false, true })
        {
            var disk = new SimulatedDisk(1);
            SnapshotFixture.Write(disk, Snapshot, SnapshotFixture.Head(9), StoreTargets.NewStore(withUsers));
            yield return disk.Bytes(Snapshot);
        }
    }

    private static IEnumerable<byte[]> ConfigurationSamples()
    {
        yield return "a { b = 1, c = [1, 2 3, ${a.b}] }\nd = ${?HOME}/x, a.b += 2"u8.ToArray();
        yield return "# comment\nquoted.\"key\" : \"\"\"many\nlines\"\"\"\ninclude \"missing.conf\"\ne = ${a} { f = 10ms }"u8.ToArray();
        yield return "{ \"json\": [true, null, -1.5e3, \"\\u00e4\\n\"], \"nested\": {\"a\": {\"b\": {}}} }"u8.ToArray();
    }

    /// <summary>Sets the checksums of the header and of all records (docs/internals/formats.md).</summary>
    private static void RepairLog(byte[] bytes)
    {
        if (bytes.Length < SegmentHeader.SizeBytes) return;
        var header = Crc32C.Append(0, bytes.AsSpan(0, SegmentHeader.SizeBytes - sizeof(uint)));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(SegmentHeader.SizeBytes - sizeof(uint)), header);
        for (var at = SegmentHeader.SizeBytes; at + Record.PrefixBytes < bytes.Length;)
        {
            var record = bytes.AsSpan(at);
            var length = BinaryPrimitives.ReadUInt32LittleEndian(record);
            if (length is < Record.HeaderBytes || length > record.Length - Record.PrefixBytes) return;
            BinaryPrimitives.WriteUInt32LittleEndian(
                record[sizeof(uint)..], Crc32C.Append(header, record.Slice(Record.PrefixBytes, (int)length)));
            at += Record.PrefixBytes + (int)length;
        }
    }

    /// <summary>Sets the checksums of the header and of all blocks (docs/internals/formats.md).</summary>
    private static void RepairSnapshot(byte[] bytes)
    {
        if (bytes.Length < SnapshotHeader.FixedBytes) return;
        var at = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(12));
        if (at < SnapshotHeader.FixedBytes || at > bytes.Length) return;
        var crc = Crc32C.Append(0, bytes.AsSpan(0, at - sizeof(uint)));
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(at - sizeof(uint)), crc);
        while (at + SnapshotFormat.TrailerBytes <= bytes.Length)
        {
            var block = bytes.AsSpan(at);
            var length = BinaryPrimitives.ReadInt32LittleEndian(block);
            var isEnd = length == 0;
            if (isEnd) length = sizeof(long);
            if (length < 0 || length > block.Length - SnapshotFormat.BlockHeaderBytes) return;
            crc = Crc32C.Append(Crc32C.Append(crc, block[..sizeof(int)]), block.Slice(SnapshotFormat.BlockHeaderBytes, length));
            BinaryPrimitives.WriteUInt32LittleEndian(block[sizeof(int)..], crc);
            if (isEnd) return;
            at += SnapshotFormat.BlockHeaderBytes + length;
        }
    }
}
