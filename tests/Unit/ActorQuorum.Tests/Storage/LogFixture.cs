using System.Buffers.Binary;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>A log on a simulated disk, and a model of its expected content.</summary>
internal sealed class LogFixture
{
    public const string Directory = "log";

    public static WriteAheadLogOptions Options { get; } =
        new() { ClusterId = 0xC1, Member = new MemberId(0xA1), Incarnation = 0x11 };

    public SimulatedDisk Disk { get; init; } = new(1);

    public LogModel Model { get; } = new();

    public static string GetPath(long segment) => Path.Combine(Directory, SegmentHeader.GetFileName(segment));

    public static WriteAheadLog Open(IFileSystem files, out RecoveredLog recovered, long segmentSizeBytes = 1 << 20) =>
        WriteAheadLog.Open(files, Directory, Options with { SegmentSizeBytes = segmentSizeBytes }, out recovered);

    public void Write(ILogStore log, params PersistRequest[] batch)
    {
        log.Write(batch);
        Model.Add(batch);
    }

    /// <summary>
    /// Writes and flushes four batches for two groups, including new terms and a truncation. Unless <paramref name="cleanStop"/> is
    /// set, the log is left as if the process had crashed.
    /// </summary>
    public static LogFixture FourBatches(bool cleanStop = false, bool mark = false)
    {
        var fixture = new LogFixture();
        using WriteAheadLog log = Open(fixture.Disk, out _);
        var (one, two) = (new GroupScript(1), new GroupScript(2));
        fixture.Write(log, one.Next(2), two.Next(1));
        log.Flush();
        fixture.Write(log, one.Next(3, newTerm: true), one.Next(1));
        log.Flush();
        fixture.Write(log, one.Next(2, newTerm: true, truncateFrom: 4), two.Next(0, newTerm: true));
        log.Flush();
        fixture.Write(log, two.Next(2), one.Next(1, commandBytes: 0));
        log.Flush();
        if (mark)
        {
            // The second call must do nothing, because no records follow the first mark.
            log.WriteSyncMark();
            log.WriteSyncMark();
            log.Flush();
        }

        if (cleanStop)
            log.Close();
        return fixture;
    }

    /// <summary>Returns the start and end of each record in a segment. It relies only on the documented layout.</summary>
    public static List<(int Start, int End, byte Kind)> Layout(byte[] segment)
    {
        var records = new List<(int, int, byte)>();
        for (int at = 64; at < segment.Length;)
        {
            int end = at + 8 + BinaryPrimitives.ReadInt32LittleEndian(segment.AsSpan(at));
            records.Add((at, end, segment[at + 8]));
            at = end;
        }

        return records;
    }

    public static long HighestMark(byte[] segment) => Layout(segment)
        .Where(record => record.Kind is 1 or 5)
        .Max(record => BinaryPrimitives.ReadInt64LittleEndian(segment.AsSpan(record.Start + 8 + 5 + 8)));
}
