using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Replicas;

/// <summary>
/// The counters and histograms of a node, which <c>RaftInstruments</c> publishes as metrics. Unless noted, each counter is written
/// only by the actor that owns it, so counting needs no lock, and readers may see a slightly stale value. A <see cref="DurationHistogram"/>
/// always records, whereas the other histograms record only while metrics are collected.
/// </summary>
internal sealed class NodeMetrics
{
    private readonly ConcurrentDictionary<MemberId, PeerMetrics> _peers = [];
    private long _commitIndex;
    private long _lastTermWithLeader;
    private long _serializableReads;
    private readonly long[] _failures = new long[Enum.GetValues<QuorumError>().Length];

    /// <summary>The number of commands that this node handled as the leader.</summary>
    public long Proposals { get; set; }

    public long LinearizableReads { get; set; }

    public long SerializableReads => Interlocked.Read(ref _serializableReads);

    /// <summary>The number of requests handled. Each request to the cluster is counted by exactly one member.</summary>
    public long Requests => Proposals + LinearizableReads + SerializableReads + KeepAlives;

    public long Leases { get; set; }

    /// <summary>The number of keep-alives that this node served as the leader.</summary>
    public long KeepAlives { get; set; }

    /// <summary>The number of writes that this node delayed or rejected as the leader, because background maintenance was behind.</summary>
    public long ThrottledWrites { get; set; }

    /// <summary>The number of leases that this node expired as the leader.</summary>
    public long LeasesExpired { get; set; }

    /// <summary>The number of requests forwarded to the leader.</summary>
    public long Forwarded { get; set; }

    /// <summary>The number of requests that followers forwarded to this node.</summary>
    public long ReceivedForwarded { get; set; }

    /// <summary>The number of entries that this node knows to be committed.</summary>
    public long Commits { get; set; }

    public long Applied { get; set; }

    public long ElectionsStarted { get; set; }

    public long ElectionsWon { get; set; }

    /// <summary>The number of terms in which this node learned of a leader.</summary>
    public long LeaderChanges { get; set; }

    /// <summary>The time from when the leader accepts a command until it is applied.</summary>
    public DurationHistogram ProposalSeconds { get; } = new();

    public DurationHistogram FsyncSeconds { get; } = new();

    /// <summary>How late each tick of the clock reached the ElectionActor.</summary>
    public DurationHistogram LoopDelaySeconds { get; } = new();

    /// <summary>How long the garbage collector paused the process between two ticks, if it did.</summary>
    public DurationHistogram CollectorPauseSeconds { get; } = new();

    /// <summary>The number of entries written with one flush.</summary>
    public Histogram<long>? BatchEntries { get; set; }

    /// <summary>The time from a heartbeat to its response.</summary>
    public Histogram<double>? RoundTripSeconds { get; set; }

    public IEnumerable<PeerMetrics> Peers => _peers.Values.OrderBy(peer => peer.Id);

    public void AddPeer(MemberId id, string name) => _peers.TryAdd(id, new PeerMetrics(id, name));

    /// <summary>Returns the counters for another member, or null if it is unknown.</summary>
    public PeerMetrics? FindPeer(MemberId peer) => _peers.GetValueOrDefault(peer);

    /// <summary>Counts a failed request. Atomic, because it is also called from outside the actors.</summary>
    public void RecordFailure(QuorumError error) => Interlocked.Increment(ref _failures[(int)error]);

    public long GetFailureCount(QuorumError error) => Interlocked.Read(ref _failures[(int)error]);

    /// <summary>Atomic, because callers read the published state on their own threads.</summary>
    public void RecordSerializableRead() => Interlocked.Increment(ref _serializableReads);

    public void RecordStatus(long term, MemberId leader, long commitIndex)
    {
        if (!leader.IsNone && term != _lastTermWithLeader) (_lastTermWithLeader, LeaderChanges) = (term, LeaderChanges + 1);
        Commits += Math.Max(0, commitIndex - _commitIndex);
        _commitIndex = Math.Max(_commitIndex, commitIndex);
    }

    /// <summary>Resets the commit index after the node's log was cleared, so that new entries are counted.</summary>
    public void ResetCommitIndex() => _commitIndex = _lastTermWithLeader = 0;

    public void RecordRoleChange(RoleChange change)
    {
        if (change.To == Role.Candidate) ElectionsStarted++;
        if (change.To == Role.Leader) ElectionsWon++;
    }
}
