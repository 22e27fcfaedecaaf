using System.Diagnostics.Metrics;
using ActorQuorum.Node.Backups;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Certificates;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// Publishes a node's metrics through System.Diagnostics.Metrics. All instruments except the histograms are observable. The meter's scope
/// is the node, which distinguishes nodes in the same process.
/// </summary>
/// <remarks>
/// docs/reference/metrics.md is generated from the descriptions, which must end with "Tags: a, b." if the measurements have tags.
/// </remarks>
internal sealed class RaftInstruments : IDisposable
{
    public const string MeterName = "ActorQuorum";

    private readonly Meter _meter;
    private readonly NodeMetrics _metrics;
    private readonly Func<RaftActors> _actors;

    /// <remarks>The counters survive an in-process restart, but the actors are replaced, so they are passed as a delegate.</remarks>
    public RaftInstruments(
        object scope, string node, NodeMetrics metrics, Func<RaftActors> actors, AutomaticBackups? backups = null,
        Func<IEnumerable<CertificateExpiration>>? getCertificates = null)
    {
        _meter = CreateMeter(MeterName, scope, node);
        _metrics = metrics;
        _actors = actors;
        AddConsensusInstruments();
        AddRequestInstruments();
        AddStorageInstruments();
        AddPeerInstruments();
        AddBackupInstruments(backups);
        AddCertificateInstruments(getCertificates);
    }

    private Replica Replica => _actors().Replica;

    private ReplicaView View => Replica.View;

    public static Meter CreateMeter(string name, object scope, string node) => new(new MeterOptions(name)
    {
        Version = ProductVersion.Text,
        Tags = [new("node", node)],
        Scope = scope,
    });

    /// <summary>Creates a measurement with one tag.</summary>
    public static Measurement<long> Measure(long value, string tag, string tagValue) =>
        new(value, new KeyValuePair<string, object?>(tag, tagValue));

    public void Dispose() => _meter.Dispose();

    private void AddConsensusInstruments()
    {
        Counter("actorquorum.elections.started", "{election}", "Elections that this node started.", () => _metrics.ElectionsStarted);
        Counter("actorquorum.elections.won", "{election}", "Elections that this node won.", () => _metrics.ElectionsWon);
        Counter("actorquorum.leader.changes", "{term}", "Leader changes seen by this node, one per term.", () => _metrics.LeaderChanges);
        Gauge("actorquorum.leader.present", "{leader}", "1 while this node knows a leader.", () => View.Core.Leader.IsNone ? 0 : 1);
        Gauge("actorquorum.leader.self", "{leader}", "1 while this node is the leader.", () => View.Core.Role == Role.Leader ? 1 : 0);
        Gauge(
            "actorquorum.leader.priority", "{priority}", "The election.priority of this node.",
            () => Replica.Options.Election.Priority);
        Gauge("actorquorum.term", "{term}", "The current term of this node.", () => View.Core.Term);
        Gauge("actorquorum.proven", "{node}", "1 if this node can vote.", () => View.Core.CanVote ? 1 : 0);
        Gauge("actorquorum.voters.spare", "{node}", "Further voter failures that the cluster can tolerate.", () => View.SpareVoters);
        Gauges("actorquorum.problem", "{problem}", "1 while this node has the problem. Tags: kind.", MeasureProblems);
        Counter(
            "actorquorum.commits", "{entry}", "Entries known to be committed, including those committed before this node started.",
            () => _metrics.Commits);
        Counter("actorquorum.applies", "{entry}", "Entries applied to the state machine since the node started.", () => _metrics.Applied);
        Gauge("actorquorum.commit.index", "{entry}", "Index of the last entry known to be committed.", () => View.Core.CommitIndex);
        Gauge("actorquorum.applied.index", "{entry}", "Index of the last applied entry.", () => View.State.AppliedIndex);
        Gauge("actorquorum.last.index", "{entry}", "Index of the last entry in the log.", () => View.Core.LastIndex);
        Gauge(
            "actorquorum.apply.lag.entries", "{entry}", "Entries that are committed, but not applied yet.",
            () => Math.Max(0, View.Core.CommitIndex - View.State.AppliedIndex));
        Gauge("actorquorum.revision", "{revision}", "The revision of the key-value store.", () => View.State.View.Revision);
        Gauge(
            "actorquorum.revision.compacted", "{revision}", "The oldest revision that can be read, or 0 before the first compaction.",
            () => Math.Max(0, View.State.View.Compacted));
        _metrics.LoopDelaySeconds.Instrument =
            Durations("actorquorum.loop.delay", "Event loop lag: how late each timer tick is handled. It also delays heartbeats.");
        _metrics.CollectorPauseSeconds.Instrument = Durations("actorquorum.gc.pause", "Garbage collection pause time per timer tick.");
    }

    private void AddRequestInstruments()
    {
        Counter("actorquorum.proposals", "{command}", "Commands that this node handled as the leader.", () => _metrics.Proposals);
        Counters("actorquorum.queries", "{query}", "Reads requested by this node's clients. Tags: consistency.", () =>
        [
            Measure(_metrics.LinearizableReads, "consistency", "linearizable"),
            Measure(_metrics.SerializableReads, "consistency", "serializable"),
        ]);
        Gauge("actorquorum.leases", "{lease}", "Leases that exist.", () => _metrics.Leases);
        Counter("actorquorum.leases.renewed", "{lease}", "Keep-alives that this node handled as the leader.", () => _metrics.KeepAlives);
        Counter("actorquorum.leases.expired", "{lease}", "Leases that this node expired as the leader.", () => _metrics.LeasesExpired);
        Counter(
            "actorquorum.requests.slowed", "{request}", "Writes that this node delayed or rejected as the leader (backpressure).",
            () => _metrics.ThrottledWrites);
        Counter("actorquorum.requests.forwarded", "{request}", "Requests forwarded to the leader.", () => _metrics.Forwarded);
        Counter(
            "actorquorum.requests.received", "{request}", "Requests forwarded to this node by followers.",
            () => _metrics.ReceivedForwarded);
        Counters("actorquorum.requests.failed", "{request}", "Failed requests, by QuorumError. Tags: error.", MeasureFailures);
        Gauge("actorquorum.requests.pending", "{request}", "Requests that have no response yet.", () => _actors().Pending.Count);
        Gauge(
            "actorquorum.requests.waiting", "{request}", "Pending requests that wait for a leader.", () => _actors().Pending.WaitingCount);
        Gauge(
            "actorquorum.commands.pending", "{command}", "Writes and membership changes in progress for this node's clients.",
            () => _actors().Pending.CommandCount);
        Counter(
            "actorquorum.commands.failed", "{command}",
            "Client commands that this node could not complete, for example without a leader. Canceled calls do not count.",
            () => _actors().Pending.FailedCommandCount);
        Gauges("actorquorum.mailbox.messages", "{message}", "Messages queued for an actor. Tags: actor.", MeasureMailboxes);
        _metrics.ProposalSeconds.Instrument =
            Durations("actorquorum.proposal.duration", "Time from when the leader accepts a command until it is applied.");
    }

    private void AddStorageInstruments()
    {
        Gauge("actorquorum.log.size", "By", "Size of the write-ahead log.", () => View.LogSizeBytes);
        Gauge(
            "actorquorum.state.size", "By",
            "Approximate memory used by the store, including history. Keys in index files count only if storage.quota is set.",
            () => View.State.SizeBytes);
        Gauge("actorquorum.state.quota", "By", "storage.quota: the state.size at which puts are rejected.", () => View.State.QuotaBytes);
        Gauge(
            "actorquorum.memory.used", "By", "Memory accounted to all stores, client requests and connections in this process.",
            () => HeapBudget.Process.UsedBytes);
        Gauge("actorquorum.memory.limit", "By", "The limit for memory.used: 75% of the heap.", () => HeapBudget.Process.LimitBytes);
        Gauge("actorquorum.store.size", "By", "Size of the whole store: its keys, history and values.", () => View.State.StoreBytes);
        Gauge(
            "actorquorum.store.capacity", "By",
            "The store.size at which the first quota is reached, at the current ratio of keys to values. With index files and the "
            + "default storage.quota, disk.limit takes the place of that quota.",
            () => Replica.CapacityBytes);
        Gauge(
            "actorquorum.disk.quota", "By", "storage.disk-quota: the store.size at which puts are rejected, or 0 if it is not set.",
            () => View.Status.DiskQuotaBytes ?? 0);
        Gauge(
            "actorquorum.disk.limit", "By",
            "The disk.needed at which puts are rejected, based on the smallest known disk, or 0 if no disk is known.",
            () => Replica.Disk is { ClusterLimitBytes: < long.MaxValue and var limitBytes } ? limitBytes : 0);
        Gauge(
            "actorquorum.disk.needed", "By", "Disk space needed for the values, the keys, and one step of a merge.",
            () => View.State.FootprintBytes);
        Gauge(
            "actorquorum.descriptors.used", "{descriptor}", "Open file descriptors, on Linux.",
            () => Replica.Descriptors.Count());
        Gauge(
            "actorquorum.descriptors.limit", "{descriptor}", "The limit for open file descriptors, or 0 if none is known.",
            () => Replica.Descriptors is { IsLimited: true } descriptors ? descriptors.Limit : 0);
        Gauge("actorquorum.index.size", "By", "Size of the index files in use.", () => View.State.View.Index.Older.FileBytes);
        Gauge("actorquorum.index.files", "{file}", "Index files in use.", () => View.State.View.Index.Older.Files.Length);
        Gauge(
            "actorquorum.index.backlog", "{layer}",
            "How far the background maintenance of the index is behind. Each unit halves the allowed write rate.",
            () => (long)Math.Ceiling(View.IndexBacklog));
        Gauge("actorquorum.values.size", "By", "Size of the value files, including unreclaimed space.", () => View.ValueFilesBytes);
        Counter(
            "actorquorum.values.damaged", "{value}", "Detections of a corrupt value. An unrepaired value counts repeatedly.",
            () => View.Values?.RepairQueue.Totals.Found ?? 0);
        Counter(
            "actorquorum.values.healed", "{value}", "Corrupt values that were repaired with an intact copy.",
            () => View.Values?.RepairQueue.Totals.Repaired ?? 0);
        Gauge(
            "actorquorum.disk.full", "{disk}", "1 while less than storage.reserve is free.",
            () => View.DiskSpace != DiskSpace.Enough ? 1 : 0);
        _metrics.FsyncSeconds.Instrument = Durations("actorquorum.log.fsync.duration", "Duration of an fsync of the write-ahead log.");
        _metrics.BatchEntries = _meter.CreateHistogram(
            "actorquorum.log.batch.entries", "{entry}", "Entries written with one fsync (the size of a group commit).", tags: null,
            new InstrumentAdvice<long> { HistogramBucketBoundaries = [0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 2048, 4096] });
    }

    private void AddBackupInstruments(AutomaticBackups? backups)
    {
        Gauge(
            "actorquorum.backup.age", "s", "The age of this member's newest automatic backup, or -1 if it has none.",
            () => (long)(backups?.Age?.TotalSeconds ?? -1));
        Counter(
            "actorquorum.backup.failures", "{backup}", "Failed attempts to write an automatic backup, or to run backup.command.",
            () => backups?.FailureCount ?? 0);
    }

    private void AddCertificateInstruments(Func<IEnumerable<CertificateExpiration>>? getExpirations) => Gauges(
        "actorquorum.certificate.expiry", "s", "Expiry of a loaded certificate or CA certificate, as Unix time. Tags: setting.",
        () => (getExpirations?.Invoke() ?? []).Select(
            expiration => Measure(expiration.Time.ToUnixTimeSeconds(), "setting", expiration.File.Name)));

    private void AddPeerInstruments()
    {
        Counters(
            "actorquorum.peer.messages.sent", "{message}", "Messages sent to a member. Tags: peer.",
            () => MeasurePeers(peer => peer.Sent));
        Counters(
            "actorquorum.peer.messages.dropped", "{message}",
            "Messages to a member that were not sent, for example because they exceed limits.frame-size. Tags: peer.",
            () => MeasurePeers(peer => peer.Dropped));
        Counters(
            "actorquorum.peer.connections.lost", "{connection}", "Lost connections to a member. Tags: peer.",
            () => MeasurePeers(peer => peer.ConnectionsLost));
        Gauges(
            "actorquorum.peer.connected", "{connection}", "1 while this node is connected to the member. Tags: peer.",
            () => MeasurePeers(peer => Replica.Peers.GetConnectionStatus(peer.Id).IsConnected ? 1 : 0));
        Gauges(
            "actorquorum.peer.queue.messages", "{message}", "Messages waiting to be written to the connection to a member. Tags: peer.",
            () => MeasurePeers(peer => Replica.Peers.MeasureQueue(peer.Id).Messages));
        Counters(
            "actorquorum.peer.sent", "By", "Size of the messages sent to a member, without Akka.Remote's envelope and TLS. Tags: peer.",
            () => MeasureTraffic(traffic => traffic.SentBytes));
        Counters(
            "actorquorum.peer.received", "By", "Size of the messages from a member, without Akka.Remote's envelope and TLS. Tags: peer.",
            () => MeasureTraffic(traffic => traffic.ReceivedBytes));
        Counters(
            "actorquorum.peer.endpoint.messages", "{message}",
            "Messages to and from a member that passed through Akka.Remote's endpoint actors. Tags: peer.",
            () => MeasureTraffic(traffic => traffic.EndpointMessages));
        Counters(
            "actorquorum.peer.lane.messages", "{message}",
            "Messages to and from a member that bypassed Akka.Remote's endpoint actors. Tags: peer.",
            () => MeasureTraffic(traffic => traffic.LaneMessages));
        Counters(
            "actorquorum.peer.send.failures", "{message}",
            "Messages to a member that failed because there was no connection or they were too large. Tags: peer.",
            () => MeasureTraffic(traffic => traffic.SendFailures));
        _metrics.RoundTripSeconds = Durations(
            "actorquorum.peer.round_trip.duration", "Round-trip time of a leader's heartbeat. Tags: peer.");
    }

    private IEnumerable<Measurement<long>> MeasureFailures() => Enum.GetValues<QuorumError>().Select(
        error => Measure(_metrics.GetFailureCount(error), "error", error.ToString()));

    private IEnumerable<Measurement<long>> MeasureProblems() => Enum.GetValues<ProblemKind>().Select(
        kind => Measure(Replica.Problems.Find(kind) is null ? 0 : 1, "kind", kind.ToName()));

    private IEnumerable<Measurement<long>> MeasureMailboxes() => _actors().Host.Mailboxes.Select(
        mailbox => Measure(mailbox.Waiting + (mailbox.Actor == "node" ? _actors().QueuedRequests : 0), "actor", mailbox.Actor));

    /// <summary>Leaves out removed members, which would otherwise look disconnected for as long as the process runs.</summary>
    private IEnumerable<Measurement<long>> MeasurePeers(Func<PeerMetrics, long> value) => _metrics.Peers
        .Where(peer => View.Members.Any(member => member.Id == peer.Id)).Select(peer => new Measurement<long>(value(peer), peer.Tag));

    private IEnumerable<Measurement<long>> MeasureTraffic(Func<PeerTraffic, long> value) =>
        MeasurePeers(peer => Replica.Peers.GetTraffic(peer.Id) is { } traffic ? value(traffic) : 0);

    private void Counter(string name, string unit, string description, Func<long> value) =>
        _meter.CreateObservableCounter(name, value, unit, description);

    private void Counters(string name, string unit, string description, Func<IEnumerable<Measurement<long>>> values) =>
        _meter.CreateObservableCounter(name, values, unit, description);

    private void Gauge(string name, string unit, string description, Func<long> value) =>
        _meter.CreateObservableGauge(name, value, unit, description);

    private void Gauges(string name, string unit, string description, Func<IEnumerable<Measurement<long>>> values) =>
        _meter.CreateObservableGauge(name, values, unit, description);

    private Histogram<double> Durations(string name, string description) =>
        _meter.CreateHistogram(
            name, "s", description, tags: null, new InstrumentAdvice<double> { HistogramBucketBoundaries = DurationBuckets.Seconds });
}
