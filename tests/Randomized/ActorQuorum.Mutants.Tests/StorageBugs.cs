using System.Collections.Immutable;
using Xunit.Abstractions;

namespace ActorQuorum.Mutants.Tests;

public sealed class StorageBugs(ITestOutputHelper output) : KnownBugs(output)
{
    private const string Actor = "src/ActorQuorum/Actors/Storage/LogWriter.cs";
    private const string Record = "src/ActorQuorum/Storage/Wal/Record.cs";
    private const string Recovery = "src/ActorQuorum/Storage/Wal/LogRecovery.cs";
    private const string Segment = "src/ActorQuorum/Storage/Wal/SegmentFile.cs";
    private const string Log = "src/ActorQuorum/Storage/Wal/WriteAheadLog.Segments.cs";

    private static readonly ImmutableArray<Mutant> All =
    [
        new("batch reported as durable without a flush",
            new Edit(Actor, "log.Write(_writing), Flush,", "log.Write(_writing), static () => { },")),
        new("flush does not reach the disk", new Edit(Log, "private void Sync() { _file.Flush();", "private void Sync() {")),
        new("torn tail accepted",
            new Edit(Record,
                "if (Crc32C.Append(crc, body) != BinaryPrimitives.ReadUInt32LittleEndian(rest[4..]))",
                "if (crc != crc + 0 * body.Length)")),
        new("torn tail not truncated", new Edit(Recovery, "bytes[(int)SyncedBytes..end]);", "bytes[(int)SyncedBytes..]);")),
        new("damage to durable records mistaken for a torn tail",
            new Edit(Recovery, "if (Math.Max(SyncedBytes, mark) > end)", "if (mark < 0)")),
        new("no sync mark after the last batch of an idle log",
            new Edit(Actor, "_disk.Run(log.WriteSyncMark, Flush,", "_disk.Run(static () => { }, Flush,"))
        {
            Nodes = 3, Faults = ["DamageLog", "Partition"],
        },
        new("state recovered without its vote",
            new Edit("src/ActorQuorum/Storage/Wal/GroupReplay.cs",
                "Tail.Apply(state) :", "Tail.Apply(state with { Vote = MemberId.None }) :")),
        new("truncation lost during recovery",
            new Edit("src/ActorQuorum/Storage/Wal/GroupReplay.cs",
                "CollectionsMarshal.SetCount(_entries, (int)(from - 1 - Tail.Base.Index));",
                "")),
        new("new segment started before the previous segment is flushed",
            new Edit(Log, "AppendBuffer(); TrimAndFlush(); long closedBytes", "AppendBuffer(); long closedBytes")),
        new("batch written to a deleted segment",
            new Edit("src/ActorQuorum/Storage/Wal/WriteAheadLog.cs", "CheckSegment(); BeginBatch();", "BeginBatch();"))
        {
            Nodes = 3, Seconds = 10, Faults = ["LoseFiles"],
        },
        new("directory not flushed after a rename", new Edit(Segment, "files.FlushDirectory(directory); return", "return")),
        new("node waits to delete a segment that another program holds",
            new Edit(Segment, "&& files.TryDelete(path)) {", ") { files.Delete(path);"))
        {
            Nodes = 3, Seconds = 15, Snapshots = true, ValueFiles = true, Options = ["Windows"],
        },
        new("held segment skipped, so the log has a gap",
            new Edit(Segment, "&& files.TryDelete(path)) {", ") { files.TryDelete(path);"))
        {
            Nodes = 3, Seconds = 15, Snapshots = true, ValueFiles = true, Options = ["Windows"],
        },
        new("held file never deleted",
            new Edit("src/ActorQuorum/Platform/Files/DeferredFileDeleter.cs", "paths.RemoveAll(Delete);", ""))
        {
            Nodes = 3, Seconds = 15, Snapshots = true, ValueFiles = true, Options = ["Windows"],
        },
        new("segment renamed before it is flushed", new Edit(Segment, "file.Append(bytes); file.Flush();", "file.Append(bytes);")),
    ];

    public static TheoryData<string> Names => GetNames(All);

    [Theory]
    [MemberData(nameof(Names))]
    public void The_simulator_finds_the_bug(string bug) => AssertDetected(All, bug);
}
