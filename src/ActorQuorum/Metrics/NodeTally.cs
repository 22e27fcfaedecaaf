using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorQuorum.Core.Raft;

namespace ActorQuorum.Metrics;

/// <summary>
/// The counters of a node. Only the owning actor writes a counter, so counting needs no lock. Readers may see a slightly stale value.
/// A <see cref="DurationTally"/> always counts. Other histograms record only while metrics are collected.
/// </summary>
internal sealed class NodeTally
{
    private readonly ConcurrentDictionary<MemberId, PeerTally> _peers = [];
    private long _commitIndex;
    private long _appliedIndex;
    private long _appliedTerm;
    private readonly long[] _failures = new long[Enum.GetValues<QuorumError>().Length];

    /// <summary>The number of commands that this node handled as the leader.</summary>
    public long Proposals { get; set; }

    public long LinearizableReads { get; set; }

    public long SerializableReads { get; set; }

    /// <summary>The number of requests handled. Each request to the cluster is counted by exactly one member.</summary>
    public long Requests => Proposals + LinearizableReads + SerializableReads + KeepAlives;

    public long Leases { get; set; }

    /// <summary>The number of keep-alives that this node answered as the leader.</summary>
    public long KeepAlives { get; set; }

    /// <summary>The number of leases that this node expired as the leader.</summary>
    public long LeasesExpired { get; set; }

    /// <summary>The number of requests forwarded to the leader.</summary>
    public long Forwarded { get; set; }

    /// <summary>The number of requests that followers forwarded to this node.</summary>
    public long ReceivedForwarded { get; set; }

    /// <summary>The number of entries that this node knows to be committed.</summary>
    public long Commits { get; set; }

    public long Applied { get; set; }

    /// <summary>The last applied index. It is updated before the node answers any read that was waiting for that index.</summary>
    public long AppliedIndex
    {
        get => Volatile.Read(ref _appliedIndex);
        set => Volatile.Write(ref _appliedIndex, value);
    }

    /// <summary>The term of the last entry that was applied or installed since the node started, or 0.</summary>
    public long AppliedTerm
    {
        get => Volatile.Read(ref _appliedTerm);
        set => Volatile.Write(ref _appliedTerm, value);
    }

    public long Revision { get; set; }

    public long CompactedRevision { get; set; }

    /// <summary>The approximate memory usage of the key-value store.</summary>
    public long StateSizeBytes { get; set; }

    /// <summary>The store size at which the leader starts refusing commands that consume memory.</summary>
    public long StateQuotaBytes { get; set; } = long.MaxValue;

    /// <summary>The revision to compact up to when old versions use too much memory. Zero if no such compaction is needed.</summary>
    public long SurplusRevision { get; set; }

    /// <summary>Whether compacted versions are being removed.</summary>
    public bool IsFreeingMemory { get; set; }

    public long LogSizeBytes { get; set; }

    public long ElectionsStarted { get; set; }

    public long ElectionsWon { get; set; }

    /// <summary>The number of terms in which this node learned of a leader.</summary>
    public long LeaderChanges { get; set; }

    /// <summary>The time from when the leader accepts a command until it is applied.</summary>
    public DurationTally ProposalSeconds { get; } = new();

    public DurationTally FsyncSeconds { get; } = new();

    /// <summary>The number of entries written with one flush.</summary>
    public Histogram<long>? BatchEntries { get; set; }

    /// <summary>The time from a heartbeat to its answer.</summary>
    public Histogram<double>? RoundTripSeconds { get; set; }

    public IEnumerable<PeerTally> Peers => _peers.Values.OrderBy(peer => peer.Id);

    public void AddPeer(MemberId id, string name) => _peers.TryAdd(id, new PeerTally(id, name));

    /// <summary>Returns the counters for another member, or null if it is unknown.</summary>
    public PeerTally? FindPeer(MemberId peer) => _peers.GetValueOrDefault(peer);

    /// <summary>Counts a failed request. Atomic, because it is also called from outside the actors.</summary>
    public void RecordFailure(QuorumError error) => Interlocked.Increment(ref _failures[(int)error]);

    public long GetFailureCount(QuorumError error) => Interlocked.Read(ref _failures[(int)error]);

    public void RecordCommitIndex(long commitIndex)
    {
        Commits += Math.Max(0, commitIndex - _commitIndex);
        _commitIndex = Math.Max(_commitIndex, commitIndex);
    }

    /// <summary>Resets the commit index after the node's log was cleared, so that new entries are counted.</summary>
    public void ResetCommitIndex() => _commitIndex = 0;

    public void RecordRoleChange(RoleChange change)
    {
        if (change.To == Role.Candidate) ElectionsStarted++;
        if (change.To == Role.Leader) ElectionsWon++;
    }
}
