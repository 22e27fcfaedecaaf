namespace ActorQuorum.Core.Clusters;

/// <summary>
/// Where a cluster's data comes from, and what the operator meant by creating the cluster, like PostgreSQL's timeline history. Clients,
/// <c>aq</c> and members all decide from two lineages whether one cluster replaces another, because a recovery and a drill look the same
/// in every other respect.
/// </summary>
/// <remarks>
/// <para>
/// The command that creates a cluster from existing data records the lineage in the Raft configuration, so it reaches every member and
/// every backup. In this example, later clusters are further to the right:
/// </para>
/// <code>
/// A ---- recover ----> B ---- restore ----> E      B replaces A. E replaces A and B.
///  \
///   solo --> C ---- recover ----> D                C and D are forks. D replaces only C.
/// </code>
/// </remarks>
/// <param name="Cluster">The cluster itself.</param>
/// <param name="Origin">The cluster that was bootstrapped first, with no data.</param>
/// <param name="CreatedAtMs">When the cluster was created, in Unix milliseconds. Zero for a cluster without a record.</param>
/// <param name="Branch">The ID of the latest cluster that was created as a fork among this one and its sources, or zero.</param>
/// <param name="IsFork">Whether the cluster is meant to run beside the other clusters of its origin.</param>
internal sealed record ClusterLineage(ClusterFingerprint Cluster, ClusterFingerprint Origin, long CreatedAtMs, ulong Branch, bool IsFork)
{
    /// <summary>
    /// The last 24 bits of a fork's ID. A restore for all members derives the ID from the backup, so only these bits keep a drill and a
    /// replacement from having the same ID.
    /// </summary>
    private const ulong ForkIdSuffix = 0x00_5010;
    private const ulong ForkIdMask = 0xFF_FFFF;

    /// <summary>Whether a command has created the cluster from existing data.</summary>
    public bool IsRecorded => CreatedAtMs > 0;

    /// <summary>
    /// Returns a cluster's lineage. A cluster without a record is its own origin. The record of another cluster is ignored, because a new
    /// member replays the configurations of its cluster's sources too.
    /// </summary>
    public static ClusterLineage Of(ClusterFingerprint cluster, ClusterLineage? recorded) => recorded?.Cluster.Id == cluster.Id
        ? recorded with { Cluster = cluster }
        : new(cluster, Origin: cluster, CreatedAtMs: 0, Branch: 0, IsFork: false);

    /// <summary>Returns null if the bytes are too few or invalid.</summary>
    public static ClusterLineage? Read(ref ByteReader reader)
    {
        ClusterFingerprint cluster = new(reader.ReadUInt64(), reader.ReadUInt64());
        ClusterFingerprint origin = new(reader.ReadUInt64(), reader.ReadUInt64());
        ClusterLineage lineage = new(cluster, origin, reader.ReadNonNegative(), reader.ReadUInt64(), IsFork: reader.ReadByte() != 0);
        return reader.IsValid ? lineage : null;
    }

    /// <inheritdoc cref="Read"/>
    public static ClusterLineage? Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        return Read(ref reader);
    }

    public byte[] Encode()
    {
        var writer = new ByteWriter();
        foreach (var number in (ulong[])[Cluster.Id, Cluster.BootstrapId, Origin.Id, Origin.BootstrapId, (ulong)CreatedAtMs, Branch])
            writer.WriteUInt64(number);
        writer.WriteByte(IsFork ? (byte)1 : (byte)0);
        return writer.ToArray();
    }

    /// <summary>Whether a cluster that is created from this one's data is a fork.</summary>
    public bool YieldsFork(ClusterIntent intent) => intent == ClusterIntent.Fork || (intent == ClusterIntent.Recover && IsFork);

    /// <summary>Returns the lineage of a new cluster with this one's data. It is later than this one even if the clock is behind.</summary>
    /// <param name="intent">The operator's intent.</param>
    /// <param name="uniqueId">The number from which the new cluster's ID is made.</param>
    /// <param name="nowMs">The time on the operator's machine, in Unix milliseconds.</param>
    public ClusterLineage Derive(ClusterIntent intent, ulong uniqueId, long nowMs)
    {
        var isFork = YieldsFork(intent);
        var id = isFork ? (uniqueId & ~ForkIdMask) | ForkIdSuffix : uniqueId;
        var createdAtMs = Math.Max(nowMs, CreatedAtMs + 1);
        return new(new(id, BootstrapId: 0), Origin, createdAtMs, intent == ClusterIntent.Fork ? id : Branch, isFork);
    }

    /// <summary>Whether clients and members must leave <paramref name="other"/> for this cluster.</summary>
    public bool Replaces(ClusterLineage other) => CompetesWith(other) && CreatedAtMs > other.CreatedAtMs && !Cluster.Matches(other.Cluster);

    /// <summary>
    /// Whether a cluster that is created from this one's data must wait until <paramref name="other"/> has no quorum. That holds for each
    /// cluster that it would replace, and for one that was bootstrapped again from the origin's configuration after the disks were lost.
    /// </summary>
    public bool IsSuccessorBlockedBy(ClusterIntent intent, ClusterLineage other) => intent != ClusterIntent.Fork
        && ((this with { IsFork = YieldsFork(intent) }).CompetesWith(other) || (!YieldsFork(intent) && other.Cluster.Id == Origin.Id));

    /// <summary>A fork is replaced only from its own data, and any other cluster by one that is not a fork.</summary>
    private bool CompetesWith(ClusterLineage other) => Origin.Matches(other.Origin) && (other.IsFork ? Branch == other.Branch : !IsFork);
}
