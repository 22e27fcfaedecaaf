using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Core;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Log;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.DataDirectories;

/// <summary>Opens the log of a data directory, and reads the commands that recovery has left on the disk.</summary>
internal static class StoredLog
{
    private const int Group = 0;
    private const int ReadBytes = 1 << 20;

    public static WriteAheadLog Open(
        IFileSystem files, DataDirectory directory, StorageOptions options, List<string> notes, out RecoveredGroup group)
    {
        var identity = directory.Identity;
        var log = WriteAheadLog.Open(files, directory.LogDirectory, new()
        {
            ClusterId = identity.ClusterId,
            Member = identity.Member,
            Incarnation = identity.Incarnation,
            SegmentSizeBytes = options.SegmentSizeBytes,
            MemoryBytes = options.LogMemoryBytes,
            IsNotable = static command =>
                command is [_, (byte)CommandKind.Auth or (byte)CommandKind.Process or (byte)CommandKind.GiveUpValues, ..],
        }, out var recovered);
        notes.AddRange(recovered.Notes);
        group = recovered.Groups.GetValueOrDefault(Group) ?? new(HardState.Initial, []);
        return log;
    }

    public static long FindLastProcessIndex(ILogStore log, IEnumerable<Entry> entries, long lastNotableIndex) =>
        Load(log, entries.TakeWhile(entry => entry.Index <= lastNotableIndex))
            .LastOrDefault(entry => entry.Kind == EntryKind.Command && ProcessFields.Is(entry.Payload.Span))?.Index ?? 0;

    /// <summary>Returns recovered entries with their commands. It reads about a megabyte at a time.</summary>
    public static IEnumerable<Entry> Load(ILogStore log, IEnumerable<Entry> entries)
    {
        ImmutableArray<Entry> read = [];
        foreach (var entry in entries)
        {
            if (entry.UnloadedBytes > 0 && (read.IsEmpty || entry.Index > read[^1].Index))
            {
                read = log.Read(Group, entry.Index, long.MaxValue, ReadBytes);
                Invariant.Check(!read.IsEmpty, $"the recovered entry {entry.Index} is not in the log");
            }

            yield return entry.UnloadedBytes == 0 ? entry : read[(int)(entry.Index - read[0].Index)];
        }
    }
}
