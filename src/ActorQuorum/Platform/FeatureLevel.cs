using System.Buffers.Binary;

namespace ActorQuorum.Platform;

/// <summary>
/// The feature levels, which make rolling upgrades safe, like etcd's cluster version. A cluster's level is stored in its log, rises once
/// all members support a higher one, and determines which commands, formats and messages they may use. Each constant names the first level
/// that has a feature. See docs/internals/state-machine.md.
/// </summary>
/// <remarks>
/// A cluster serves only at <see cref="Previous"/> or above. The lower levels remain because a stored log must replay with the rules under
/// which it was written.
/// </remarks>
internal static class FeatureLevel
{
    /// <summary>The level of a log without a level entry.</summary>
    public const int Initial = 1;

    /// <summary>The first level at which leaders checkpoint the remaining TTL of leases.</summary>
    public const int LeaseTimes = 3;

    /// <summary>The first level that deduplicates retried writes, with client sessions and idempotency keys.</summary>
    public const int WriteSessions = 4;

    /// <summary>The first level at which an operator can discard lost values, which are corrupt on all members.</summary>
    public const int LostValues = 6;

    /// <summary>
    /// The first level at which a client's write session also records a result that was replayed from an idempotency key, so that a retry
    /// within the session gets the same result.
    /// </summary>
    public const int KeyedRepeats = 6;

    /// <summary>
    /// The first level at which the state machine appends Akka.Persistence events, and compacts journals separately from other keys.
    /// </summary>
    public const int Appends = 8;

    /// <summary>The first level at which the state machine can delete the first events of a stored batch of events.</summary>
    public const int TrimmedRecords = 9;

    /// <summary>The first level at which an append can reject a writer whose sequence number is ahead of the stored events.</summary>
    public const int StrictAppends = 9;

    /// <summary>The first level at which a transaction can have more than 128 operations.</summary>
    public const int WideTxns = Appends;

    /// <summary>The first level at which the leader can compact past a large delete, whose tombstones do not fit on a disk.</summary>
    public const int CompactionPastDeletes = 9;

    /// <summary>The first level at which one entry can hold several puts.</summary>
    public const int PutBatches = 9;

    /// <summary>The first level at which a journal can span several clusters, and a persistence ID can be purged from the files.</summary>
    public const int JournalClusters = 9;

    /// <summary>
    /// The first level at which a journal keeps a metadata record for each persistence ID, and an append names its writer.
    /// </summary>
    public const int IdRecords = 10;

    /// <summary>
    /// The first level at which the log holds the outcomes of processors (user-defined command handlers), so that only the leader executes
    /// them.
    /// </summary>
    public const int Outcomes = 11;

    /// <summary>
    /// The first level at which a journal registers projections (event readers), and keeps deleted events until they have read them.
    /// </summary>
    public const int Projections = 11;

    /// <summary>
    /// The first level at which backups lack the key that signs login tokens. Reaching it discards the former key, which backups contain.
    /// </summary>
    public const int PrivateTokenKey = 12;

    /// <summary>
    /// The first level at which a journal tells its readers what it has lost: it leaves erasure notices for projections, records repairs
    /// and dropped events, and begins a new era of offsets after a start from copied data directories.
    /// </summary>
    public const int JournalLosses = 12;

    /// <summary>The highest level of the previous release, which is the only one that may run beside this release.</summary>
    public const int Previous = 12;

    /// <summary>The highest level that this release supports.</summary>
    public const int Current = 12;

    /// <summary>The level of anything that this release does not know. No cluster reaches it.</summary>
    public const int Unknown = int.MaxValue;

    /// <summary>Encodes the payload of a level entry.</summary>
    public static byte[] Encode(int level)
    {
        var payload = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(payload, level);
        return payload;
    }

    public static int Decode(ReadOnlySpan<byte> payload) =>
        BinaryPrimitives.TryReadInt32LittleEndian(payload, out var level) ? level : Unknown;
}
