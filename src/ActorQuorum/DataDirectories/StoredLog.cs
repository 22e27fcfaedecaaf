using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.DataDirectories;

/// <summary>
/// Helpers that running nodes and offline commands share to open the write-ahead log of a data directory. To save memory, recovery loads
/// only a limited amount of entry payloads, and <see cref="Load"/> reads the others on demand.
/// </summary>
internal static class StoredLog
{
    /// <summary>The log format allows several Raft groups, but a node has only one.</summary>
    private const int RaftGroup = 0;
    private const int ReadBytes = 1 << 20;

    public static WriteAheadLog Open(
        IFileSystem files, DataDirectory directory, StorageOptions options, List<string> notes, out RecoveredGroup group)
    {
        var log = WriteAheadLog.Open(files, directory.LogDirectory, directory.Identity.CreateLogOptions(options.SegmentSizeBytes) with
        {
            MemoryBytes = options.LogMemoryBytes,
            // Notable entries are those that startup must inspect: changes to users, processor calls and discards of lost values. A
            // command's second byte is its kind.
            IsNotable = static command =>
                command is [_, (byte)CommandKind.Auth or (byte)CommandKind.Process or (byte)CommandKind.GiveUpValues, ..],
        }, out var recovered);
        notes.AddRange(recovered.Notes);
        group = recovered.Groups.GetValueOrDefault(RaftGroup) ?? new(HardState.Initial, []);
        return log;
    }

    /// <summary>
    /// Returns the index of the last entry that holds a call of a processor (a user's command handler) without its result, or zero.
    /// </summary>
    public static long FindLastProcessIndex(ILogStore log, IEnumerable<Entry> entries, long lastNotableIndex) =>
        Load(log, entries.TakeWhile(entry => entry.Index <= lastNotableIndex))
            .LastOrDefault(entry => entry.Kind == EntryKind.Command && ProcessFields.Is(entry.Payload.Span))?.Index ?? 0;

    /// <summary>Returns the given recovered entries with their payloads loaded. It reads about a megabyte at a time.</summary>
    public static IEnumerable<Entry> Load(ILogStore log, IEnumerable<Entry> entries)
    {
        ImmutableArray<Entry> read = [];
        foreach (var entry in entries)
        {
            if (entry.UnloadedBytes > 0 && (read.IsEmpty || entry.Index > read[^1].Index))
            {
                read = log.Read(RaftGroup, entry.Index, long.MaxValue, ReadBytes);
                Invariant.Check(!read.IsEmpty, $"the recovered entry {entry.Index} is not in the log");
            }

            yield return entry.UnloadedBytes == 0 ? entry : read[(int)(entry.Index - read[0].Index)];
        }
    }
}
