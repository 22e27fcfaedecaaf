using ActorQuorum.Durability.Values;

namespace ActorQuorum.Durability.Snapshots;

/// <summary>A complete snapshot in a data directory.</summary>
internal sealed record SnapshotFile(string Path, SnapshotHeader Header, long SizeBytes)
{
    /// <summary>Null if the file contains all its values.</summary>
    public SnapshotReferences? References { get; init; }

    /// <summary>Reads the state of a snapshot in either format, and verifies the file to its end.</summary>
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

        var source = new ReferenceReader(reader, values ?? throw reader.Damaged("it refers to the value files of a data directory"));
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
