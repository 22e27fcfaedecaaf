namespace ActorQuorum.JournalFormats;

/// <summary>
/// A journal step that marks a cluster's slices (groups of persistence IDs) as settled, which means that every <see cref="IdRecord"/> has
/// been copied from their former owners. From then on, a persistence ID without a record is known to be new, so writes no longer need the
/// former owners.
/// </summary>
/// <param name="Version">The version of the <see cref="JournalMap"/> whose slices the sender has copied.</param>
/// <param name="RaftId">
/// The ID of the Raft cluster that received the records. It differs after a restore, which may have lost some of them.
/// </param>
internal sealed record SettleSlicesStep(long Version, long RaftId) : IJournalStep
{
    public const int Kind = 4;

    public static SettleSlicesStep Read(ref PackedReader reader) => new(reader.Number(), reader.FixedNumber());

    public void WriteTo(PackedWriter request) => request.Number(Kind).Number(Version).FixedNumber(RaftId);
}
