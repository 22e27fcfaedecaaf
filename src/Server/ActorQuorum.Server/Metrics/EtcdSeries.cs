using ActorQuorum.Platform.Metrics;

namespace ActorQuorum.Server.Metrics;

/// <summary>
/// Publishes some of a node's metrics a second time under etcd's names, so that existing etcd alerts and dashboards work
/// (docs/reference/metrics.md).
/// </summary>
internal static class EtcdSeries
{
    private static readonly Alias[] s_aliases =
    [
        new("etcd_server_has_leader", "actorquorum.leader.present"),
        new("etcd_server_is_leader", "actorquorum.leader.self"),
        new("etcd_server_leader_changes_seen", "actorquorum.leader.changes"),
        new("etcd_server_proposals_committed", "actorquorum.commit.index") { Kind = MetricKind.Counter },
        new("etcd_server_proposals_applied", "actorquorum.applied.index") { Kind = MetricKind.Counter },
        new("etcd_server_proposals_pending", "actorquorum.commands.pending"),
        new("etcd_server_proposals_failed", "actorquorum.commands.failed"),
        new("etcd_server_quota_backend", "actorquorum.store.capacity", "etcd's alert for low space therefore covers both quotas."),
        new("etcd_mvcc_db_total_size_in", "actorquorum.store.size", "Unused space in files does not count."),
        new("etcd_mvcc_db_total_size_in_use_in", "actorquorum.store.size", "The store needs no defragmentation."),
        new("etcd_disk_wal_fsync_duration", "actorquorum.log.fsync.duration"),
        new("etcd_network_client_grpc_received", "actorquorum.server.received"),
        new("etcd_network_client_grpc_sent", "actorquorum.server.sent"),
        new("etcd_network_peer_received", "actorquorum.peer.received") { PeerLabel = "From" },
        new("etcd_network_peer_sent", "actorquorum.peer.sent") { PeerLabel = "To" },
        new("etcd_network_peer_sent_failures", "actorquorum.peer.send.failures") { PeerLabel = "To" },
        new("etcd_network_peer_round_trip_time", "actorquorum.peer.round_trip.duration", "Only a leader measures it.") { PeerLabel = "To" },
    ];

    public static IEnumerable<MetricFamilySnapshot> Derive(
        IReadOnlyList<MetricFamilySnapshot> families, IReadOnlyList<MemberInfo> members) =>
        from alias in s_aliases
        join family in families on alias.Source equals family.Name
        select family with
        {
            Name = alias.Name,
            Description = $"Same as {alias.Source}. {alias.Note}".TrimEnd() + (alias.PeerLabel is null ? "" : $" Tags: {alias.PeerLabel}."),
            Kind = alias.Kind ?? family.Kind,
            Series = alias.PeerLabel is { } label ? [.. LabelWithIds(family.Series, label, members)] : family.Series,
        };

    /// <summary>Relabels per-peer series with the member ID in hexadecimal, as etcd does, and drops the series of former members.</summary>
    private static IEnumerable<MetricSeriesSnapshot> LabelWithIds(
        IEnumerable<MetricSeriesSnapshot> all, string label, IEnumerable<MemberInfo> members) =>
        from series in all
        join member in members on series.FindTag("peer") equals member.Name
        select series with { Tags = [new(label, member.Id.ToString())] };

    /// <param name="Name">etcd's name, without the unit and <c>_total</c>, which <see cref="PrometheusText"/> adds.</param>
    /// <param name="Source">The instrument that has the values.</param>
    /// <param name="Note">A sentence for the description.</param>
    private sealed record Alias(string Name, string Source, string Note = "")
    {
        public MetricKind? Kind { get; init; }

        public string? PeerLabel { get; init; }
    }
}
