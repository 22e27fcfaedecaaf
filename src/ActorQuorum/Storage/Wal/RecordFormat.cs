using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Detects write-ahead log records that only a newer release understands, so that a downgraded node fails to start instead of skipping them
/// and losing data.
/// </summary>
internal static class RecordFormat
{
    /// <exception cref="NewerFormatException">The record, whose checksum is valid, has an unknown kind or encoding.</exception>
    public static void ThrowIfNewer(Record record, string path, int offset)
    {
        if (DescribeIfNewer(record) is { } problem)
            throw new NewerFormatException(path, offset, problem);
    }

    private static string? DescribeIfNewer(Record record) => record.Kind switch
    {
        RecordKind.Entry or RecordKind.LevelEntry when record.Payload.Length >= RecordPayload.EntryHeaderBytes => DescribeIfNewer(
            (EntryKind)record.Payload[RecordPayload.EntryHeaderBytes - 1], record.Payload[RecordPayload.EntryHeaderBytes..]),
        RecordKind.Snapshot when record.Payload is [var meaning, ..] && !Enum.IsDefined((PositionKind)meaning) =>
            $"a snapshot record has the unknown meaning {meaning}",
        _ => Enum.IsDefined(record.Kind) ? null : $"a record has the unknown kind {(int)record.Kind}",
    };

    private static string? DescribeIfNewer(EntryKind kind, ReadOnlySpan<byte> payload) => kind switch
    {
        EntryKind.Command => null,
        EntryKind.Configuration =>
            FormatVersions.DescribeIfNewer("the membership", MembershipEncoding.ReadVersion(payload), MembershipEncoding.Version),
        EntryKind.FeatureLevel when FeatureLevel.Decode(payload) is > FeatureLevel.Current and var level =>
            $"an entry raises the feature level to {level}, but this release supports only level {FeatureLevel.Current}",
        _ => Enum.IsDefined(kind) ? null : $"an entry has the unknown kind {(int)kind}",
    };
}
