using System.Buffers.Binary;
using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.DataDirectories;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Formats.Tests.Harness;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Voting.Epochs;

namespace ActorQuorum.Formats.Tests;

public sealed class CoverageTests
{
    /// <summary>Queries are never logged.</summary>
    private static readonly CommandKind[] s_queries =
    [
        CommandKind.Range, CommandKind.LeaseKeepAlive, CommandKind.LeaseTimeToLive, CommandKind.LeaseKeys, CommandKind.Leases,
        CommandKind.LeaseAccess, CommandKind.HashKV,
    ];

    [Fact]
    public void Every_format_that_this_release_knows_has_an_example()
    {
        var stored = new HashSet<string>();
        foreach (var name in Example.All)
        {
            using var example = new Example(name);
            stored.UnionWith(example.Files.SelectMany(FindFormats));
        }

        KnownFormats().Except(stored).ShouldBeEmpty($"Add an example: see {Example.Folder}/README.md.");
    }

    private static IEnumerable<string> KnownFormats() =>
    [
        .. Versions("segment", (int)SegmentHeader.FormatVersion),
        .. Versions("snapshot", (int)SnapshotHeader.FormatWithReferences),
        .. Versions("state", StateHeader.NewestFormat),
        .. Versions("index", SSTableMetadata.CurrentFormat),

        // No released node wrote the first format, because it has no addresses. StoredExampleTests checks its bytes instead.
        .. Versions("membership", MembershipEncoding.Version).Skip(1),
        .. Versions(IdentityFile.Name, IdentityFile.NewestFormat),
        .. Versions(JoinFile.Name, JoinFile.Format),
        .. Versions(EpochFile.Name, EpochFile.Format),
        .. Enum.GetValues<RecordKind>().Select(kind => $"record {kind}"),
        .. Enum.GetValues<PositionKind>().Select(kind => $"position {kind}"),
        .. Enum.GetValues<EntryKind>().Select(kind => $"entry {kind}"),
        .. Enum.GetValues<CommandKind>().Except(s_queries).Select(kind => $"command {kind}"),
        .. Enum.GetValues<AuthChange.Types.Kind>().Except([AuthChange.Types.Kind.Unknown]).Select(kind => $"auth change {kind}"),
        .. typeof(IJournalStep).Assembly.GetTypes().Where(type => type.IsClass && type.IsAssignableTo(typeof(IJournalStep)))
            .Select(type => $"journal step {type.Name}"),
        .. Enumerable.Range(0, 256).Where(IsCommandFormat).Select(format => $"command format {format}"),
        "command format 4", "command format 5", "idempotency key",
    ];

    private static IEnumerable<string> Versions(string what, int newest) =>
        Enumerable.Range(1, newest).Select(version => $"{what} {version}");

    private static bool IsCommandFormat(int format) =>
        Command.TryDecode((byte[])[(byte)format, (byte)CommandKind.Put, .. new byte[64]], out _, out _);

    private static IEnumerable<string> FindFormats(string path) => (Path.GetFileName(path), Path.GetExtension(path)) switch
    {
        (IdentityFile.Name or JoinFile.Name or EpochFile.Name, _) =>
            [$"{Path.GetFileName(path)} {File.ReadLines(path).First().Split(' ')[1]}"],
        (_, ".wal") => FindInSegment(File.ReadAllBytes(path)),
        (_, ".snap") => FindInSnapshot(path),
        (_, ValueFiles.IndexSuffix) => [$"index {IndexFile.ReadFormat(path)}"],
        _ => [],
    };

    private static IEnumerable<string> FindInSnapshot(string path)
    {
        using var reader = new SnapshotReader(LocalFile.OpenRead(path), path, withHash: true);
        var head = StateHeader.Read(reader.Header.HasReferences ? new ReferenceReader(reader, values: null) : reader);
        var format = head.Journals != default ? StateHeader.FormatWithJournals
            : head.Since is not null ? StateHeader.FormatOfTransfer
            : head.HasFlatManifest ? StateHeader.FormatWithManifest
            : head.HasManifest ? StateHeader.FormatWithLayers : head.Format;
        return [$"snapshot {ReadVersion(File.ReadAllBytes(path))}", $"state {format}"];
    }

    private static IEnumerable<string> FindInSegment(byte[] bytes)
    {
        yield return $"segment {ReadVersion(bytes)}";
        foreach (var record in Segment.ReadRecords(bytes))
        {
            yield return $"record {record.Kind}";
            if (record.Kind == RecordKind.Snapshot) yield return $"position {(PositionKind)record.Payload[0]}";
            if (record.Kind is not (RecordKind.Entry or RecordKind.LevelEntry)) continue;
            var entry = RecordPayload.TryReadEntry(record.Payload)!;
            yield return $"entry {entry.Kind}";
            if (entry.Kind == EntryKind.Configuration) yield return $"membership {MembershipEncoding.ReadVersion(entry.Payload.Span)}";
            if (entry.Kind != EntryKind.Command) continue;
            yield return $"command format {entry.Payload.Span[0]}";
            if (!WriteEnvelope.Open(entry.Payload, out var command).Key.IsEmpty) yield return "idempotency key";
            yield return $"command {(CommandKind)entry.Payload.Span[1]}";
            if (!Command.TryDecode(command, out var kind, out var request)) continue;
            if (kind == CommandKind.ChangeJournal) yield return $"journal step {JournalChange.Read(request)?.Step.GetType().Name}";
            if (kind == CommandKind.Auth) yield return $"auth change {AuthChange.Parser.ParseFrom(request.Span).Kind}";
        }
    }

    private static int ReadVersion(byte[] file) => BinaryPrimitives.ReadInt32LittleEndian(file.AsSpan(8));
}
