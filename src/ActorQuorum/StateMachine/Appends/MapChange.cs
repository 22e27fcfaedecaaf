using ActorQuorum.Commands;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The numbers are stored in the log.</summary>
internal enum MapStep
{
    /// <summary>Stores a newer map.</summary>
    Update = 0,

    /// <summary>Gives a cluster without a share its place in the journal. Only the first cluster may have data already.</summary>
    Join = 1,

    /// <summary>Does either of the above for a restored cluster, which then waits for <see cref="Accept"/>.</summary>
    Rejoin = 2,

    /// <summary>Stores the version after the given one, in which this cluster has sealed the slices of the next move.</summary>
    Seal = 3,

    /// <summary>Lets a restored cluster serve again.</summary>
    Accept = 4,
}

/// <summary>
/// <see cref="CommandKind.MapJournal"/>: changes a cluster's share of a journal. A step that does not apply changes nothing, so each can
/// be repeated. The sender reads the share afterwards.
/// </summary>
/// <param name="Keys">The journal.</param>
/// <param name="Step">The step.</param>
/// <param name="Id">The <see cref="JournalCluster.Id"/> of the cluster that the step is meant for.</param>
/// <param name="Map">The sender's map.</param>
internal sealed record MapChange(PersistenceKeys Keys, MapStep Step, long Id, JournalMap Map)
{
    /// <summary>The cluster of the leader that has added the command to the log. See <see cref="AppendBatch.Stamp"/>.</summary>
    public long RaftId { get; private init; }

    /// <summary>Returns null if the request is malformed.</summary>
    public static MapChange? Read(ReadOnlyMemory<byte> request)
    {
        try
        {
            var reader = new PackedReader(default, request.Span);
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

    /// <exception cref="InvalidDataException">The stored share is damaged.</exception>
    public WriteOutcome Apply(IKeyIndex index, long revision, bool keepsSettled)
    {
        var share = JournalShare.Find(index, Keys.Share.Span);
        var hasData = index.Count(Keys.Data) > 0;
        var (map, raftId) = share is null ? Begin(hasData) : Continue(share, hasData);
        if (map is null) return new(null);
        var settled = keepsSettled ? share?.Settled : null;
        index.Put(Keys.Share.Span, (JournalShare.Create(map, Id, raftId) with { Settled = settled }).Encode(), revision);
        index.Put(Keys.Map.Span, map.Encode(), revision);
        return new(null, HasChanged: true);
    }

    private (JournalMap? Map, long RaftId) Begin(bool hasData)
    {
        if (Step is not (MapStep.Join or MapStep.Rejoin) || (hasData && Id != Map.JournalId)) return default;
        return (Map, Step == MapStep.Join ? RaftId : 0);
    }

    private (JournalMap? Map, long RaftId) Continue(JournalShare share, bool hasData)
    {
        if (share.JournalId != Map.JournalId || share.Id != Id || Map.Version < share.Version) return default;
        return Step switch
        {
            MapStep.Update or MapStep.Rejoin when Map.Version > share.Version => (Map, share.RaftId),
            MapStep.Accept when share.RaftId != RaftId => (Map, RaftId),

            // A restored cluster may have lost its data. Recoveries must still ask it, so that they can name it.
            MapStep.Seal when Map.NextMove is { } move && Map.Clusters[move.From].Id == Id =>
                (Map.SealNext(leavesData: hasData || share.RaftId != RaftId), share.RaftId),
            _ => default,
        };
    }
}
