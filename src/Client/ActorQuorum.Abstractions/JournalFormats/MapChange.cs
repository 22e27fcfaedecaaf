using ActorQuorum.Commands;

namespace ActorQuorum.JournalFormats;

/// <summary>The operation of a <see cref="MapChange"/>. The numbers are stored in the log.</summary>
internal enum MapStep
{
    /// <summary>Stores a newer map.</summary>
    Update = 0,

    /// <summary>Adds a cluster to the journal by storing its first map. Only cluster 0 may already have journal data.</summary>
    Join = 1,

    /// <summary>
    /// Acts as <see cref="Update"/> or <see cref="Join"/> for a restored cluster, which does not serve until <see cref="Accept"/>.
    /// </summary>
    Rejoin = 2,

    /// <summary>
    /// Carries out the next planned move (a transfer of slices to another cluster): this cluster stops accepting writes for those slices,
    /// and stores the resulting version of the map.
    /// </summary>
    Seal = 3,

    /// <summary>Lets a restored cluster serve again.</summary>
    Accept = 4,
}

/// <summary>
/// The request of <see cref="CommandKind.MapJournal"/>, which updates a cluster's copy of the <see cref="JournalMap"/> and its share (the
/// slices assigned to it) in a journal that spans several clusters. A step that is not applicable changes nothing, so every step can be
/// retried. The sender reads the share afterwards to learn the result.
/// </summary>
/// <param name="Keys">The journal.</param>
/// <param name="Step">The step.</param>
/// <param name="Id">The <see cref="JournalCluster.Id"/> of the cluster that the step is meant for.</param>
/// <param name="Map">The sender's map.</param>
internal sealed record MapChange(PersistenceKeys Keys, MapStep Step, long Id, JournalMap Map)
{
    /// <summary>The Raft cluster ID of the leader that appended the command to the log. See <see cref="AppendBatch.Stamp"/>.</summary>
    public long RaftId { get; private init; }

    /// <summary>Returns null if the request is malformed.</summary>
    public static MapChange? Read(ReadOnlyMemory<byte> request) => PackedReader.TryParse<MapChange>(request, static (ref reader) =>
    {
        // The leader fills in the first two fields: its cluster ID, and its time, which this command ignores.
        var raftId = reader.FixedNumber();
        reader.FixedNumber();
        var keys = reader.Keys();
        var step = (MapStep)reader.Number();
        if (!Enum.IsDefined(step)) return null;
        return new(keys, step, reader.FixedNumber(), JournalMap.Decode(default, reader.Bytes())) { RaftId = raftId };
    });

    public PackedWriter Encode() =>
        new PackedWriter().FixedNumber(0).FixedNumber(0).Text(Keys.Prefix).Number((int)Step).FixedNumber(Id).Bytes(Map.Encode());
}
