using ActorQuorum.Durability.Values;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>Describes a complete snapshot file in a data directory. <see cref="SnapshotFiles"/> manages these files.</summary>
internal sealed record SnapshotFile(string Path, SnapshotHeader Header, long SizeBytes)
{
    /// <summary>The value files and SSTables that the snapshot refers to. Null if the file is self-contained.</summary>
    public SnapshotReferences? References { get; init; }

    /// <summary>
    /// Reads the state of a snapshot, and verifies the file to its end. Returns the files that it refers to, or null if it is
    /// self-contained.
    /// </summary>
    /// <param name="reader">The snapshot.</param>
    /// <param name="restore">Receives the state.</param>
    /// <param name="values">The value files that the snapshot may refer to.</param>
    /// <param name="notes">Receives messages for the operator.</param>
    public static SnapshotReferences? ReadState(SnapshotReader reader, IStateRestore restore, ValueStore? values, ICollection<string> notes)
    {
        if (!reader.Header.HasReferences)
        {
            restore.Read(reader);
            reader.Finish();
            return null;
        }

        var source = new ReferenceReader(
            reader, values ?? throw reader.CorruptionError("it refers to the value files of a data directory"));
        restore.Read(source);
        source.Finish();
        reader.Finish();
        if (source.IncompleteFiles is { Count: > 0 } incomplete)
        {
            notes.Add(
                $"Value files are missing or truncated: {incomplete.Count} in all, beginning with {values.Files.GetPath(incomplete.Min)}. "
                + "The node will ask the other members for their values.");
        }

        return source.References;
    }
}
