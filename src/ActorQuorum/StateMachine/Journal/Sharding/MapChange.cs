using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Journal;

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
    public static MapChange? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);

            // The leader fills in the first two fields: its cluster ID, and its time, which this command ignores.
            var raftId = reader.FixedNumber();
            reader.FixedNumber();
            var prefix = reader.Text();
            var step = (MapStep)reader.Number();
            var id = reader.FixedNumber();
            var map = JournalMap.Decode(default, reader.Bytes());
            var isValid = reader.IsAtEnd && Enum.IsDefined(step) && PersistenceKeys.IsName(prefix);
            return isValid ? new(new(prefix), step, id, map) { RaftId = raftId } : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public PackedWriter Encode() =>
        new PackedWriter().FixedNumber(0).FixedNumber(0).Text(Keys.Prefix).Number((int)Step).FixedNumber(Id).Bytes(Map.Encode());

    /// <summary>Applies the step.</summary>
    /// <param name="index">The key index.</param>
    /// <param name="revision">The new revision.</param>
    /// <param name="keepsSettled">
    /// Whether the feature level supports <see cref="JournalShare.Settled"/> (the slices whose metadata has been copied here from their
    /// former owners), which the new share must then keep.
    /// </param>
    /// <exception cref="InvalidDataException">The stored share is corrupt.</exception>
    public WriteOutcome Apply(IKeyIndex index, long revision, bool keepsSettled)
    {
        var share = JournalShare.Find(index, Keys.Share.Span);
        var hasData = index.Count(Keys.Data) > 0;
        var (map, raftId) = share is null ? ApplyToNewCluster(hasData) : ApplyToExistingShare(share, hasData);
        if (map is null) return new(null);
        var settled = keepsSettled ? share?.Settled : null;
        index.Put(Keys.Share.Span, (JournalShare.Create(map, Id, raftId) with { Settled = settled }).Encode(), revision);
        index.Put(Keys.Map.Span, map.Encode(), revision);
        return new(null, HasChanged: true);
    }

    /// <summary>
    /// Applies the step to a cluster that has no share yet. Returns the map and the Raft cluster ID to store, or a null map if the step
    /// does not apply. A cluster serves only if the stored Raft cluster ID is its own, so <see cref="MapStep.Rejoin"/> stores zero to make
    /// it wait for <see cref="MapStep.Accept"/>.
    /// </summary>
    private (JournalMap? Map, long RaftId) ApplyToNewCluster(bool hasData)
    {
        if (Step is not (MapStep.Join or MapStep.Rejoin) || (hasData && Id != Map.JournalId)) return default;
        return (Map, Step == MapStep.Join ? RaftId : 0);
    }

    /// <summary>
    /// Like <see cref="ApplyToNewCluster"/>, for a cluster that has already joined. A stored Raft cluster ID that differs from
    /// <see cref="RaftId"/> means that the cluster was restored.
    /// </summary>
    private (JournalMap? Map, long RaftId) ApplyToExistingShare(JournalShare share, bool hasData)
    {
        if (share.JournalId != Map.JournalId || share.Id != Id || Map.Version < share.Version) return default;
        return Step switch
        {
            MapStep.Update or MapStep.Rejoin when Map.Version > share.Version => (Map, share.RaftId),
            MapStep.Accept when share.RaftId != RaftId => (Map, RaftId),

            // With leavesData, readers keep querying this cluster for the slices' earlier events. A restored cluster sets it even when
            // empty, because the restore may have lost events, and a recovery must query the cluster to detect that.
            MapStep.Seal when Map.NextMove is { } move && Map.Clusters[move.From].Id == Id =>
                (Map.SealNext(leavesData: hasData || share.RaftId != RaftId), share.RaftId),
            _ => default,
        };
    }
}
