using ActorQuorum.Core;

namespace ActorQuorum.JournalFormats;

/// <summary>
/// How a read of a journal that spans several clusters states which <see cref="SliceAssignment"/> its sender expects, and how a cluster
/// that has another share responds.
/// </summary>
internal static class JournalRouting
{
    /// <summary>
    /// The revision that a plugin which knows the shard map puts into its reads. Like zero, it selects the newest state, but it tells the
    /// read apart from those of unaware plugins, which use zero.
    /// </summary>
    public const long MappedRevision = -1;

    /// <summary>
    /// A read of journal keys with this revision or a lower one carries a token in its revision field. The token is a hash of the share
    /// that the sender expects this cluster to have (<see cref="SliceAssignment.Token"/>).
    /// </summary>
    public const long HighestToken = -(1L << 62);

    /// <summary>Members store the result of a write to deduplicate retries, so this text must be equal in all releases.</summary>
    public const string MisroutedError =
        "actorquorum: this journal is spread over several clusters, and the request does not fit this cluster's share; "
        + "upgrade the program or aq to version 0.10, and check `aq journal clusters`";

    /// <summary>Hashes the fields of a share into a number at or below <see cref="HighestToken"/>.</summary>
    public static long ToToken(params ReadOnlySpan<long> fields)
    {
        var hash = 0UL;
        foreach (var field in fields) hash = new SplitMix64(hash ^ (ulong)field).Next();
        return HighestToken - (long)(hash >> 3);
    }
}
