namespace ActorQuorum.StateMachine.Appends;

/// <summary>Says that a cluster has the records of all ids in its slices. From then on, an id without a record is new.</summary>
/// <param name="Version">The version of the map whose slices the sender has copied.</param>
/// <param name="RaftId">The Raft cluster that has got the records. A restore in between would have lost some.</param>
internal sealed record Settlement(long Version, long RaftId) : IJournalStep
{
    public const int Kind = 4;

    public static Settlement Read(ref PackedReader reader) => new(reader.Number(), reader.FixedNumber());

    public void WriteTo(PackedWriter request) => request.Number(Kind).Number(Version).FixedNumber(RaftId);

    public ChangeResult Apply(ChangeScope scope)
    {
        if (scope.Share is not { } share || share.Version != Version || share.RaftId != RaftId) return ChangeResult.Outdated;
        scope.Put(scope.Keys.Share, share.Settle().Encode());
        return ChangeResult.Done;
    }
}
