namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>One of etcd's flags, and what <c>aq etcd</c> does with it.</summary>
internal sealed record Flag(string Name, bool IsSwitch)
{
    /// <summary>Why the flag has no effect, or null.</summary>
    public string? IgnoredBecause { get; init; }

    /// <summary>Why the flag is rejected and what to do instead, or null if it is accepted.</summary>
    public string? RejectedBecause { get; init; }

    /// <summary>The values with which an otherwise rejected flag is accepted, because they turn its feature off.</summary>
    public IReadOnlyList<string> AcceptedValues { get; init; } = [];
}

/// <summary>
/// All flags of etcd 3.4 to 3.6, each classified as used, ignored or rejected by <c>aq etcd</c>. Names omit the <c>experimental-</c>
/// prefix, which etcd drops as a flag matures.
/// </summary>
internal static class FlagCatalog
{
    private const string Experimental = "experimental-";

    // In these lists, a name that ends with ? is a switch: it takes a value only after '='.
    private static readonly Dictionary<string, Flag> s_flags = ((IEnumerable<Flag>)
    [
        .. Used("name data-dir config-file heartbeat-interval election-timeout quota-backend-bytes max-request-bytes max-txn-ops"),
        .. Used("listen-peer-urls listen-client-urls listen-client-http-urls listen-metrics-urls advertise-client-urls"),
        .. Used("initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token"),
        .. Used("auto-compaction-mode auto-compaction-retention corrupt-check-time auth-token-ttl cors host-whitelist"),
        .. Used("cert-file key-file trusted-ca-file client-cert-auth? peer-cert-file peer-key-file peer-trusted-ca-file"),
        .. Used("peer-client-cert-auth? log-level log-outputs log-format debug? version? auth-token watch-progress-notify-interval"),
        .. Used("tls-min-version cipher-suites client-crl-file client-cert-allowed-cn client-cert-allowed-hostname"),
        .. Used("peer-crl-file peer-cert-allowed-cn peer-cert-allowed-hostname"),

        .. Ignored(
            "ActorQuorum has its own storage",
            "wal-dir max-wals max-snapshots snapshot-count snapshot-catchup-entries backend-batch-interval backend-batch-limit "
            + "backend-bbolt-freelist-type compaction-batch-limit compaction-sleep-interval memory-mlock? "
            + "txn-mode-write-with-shared-buffer? bootstrap-defrag-threshold-megabytes stop-grpc-service-on-defrag?"),
        .. Ignored(
            "this is always on",
            "pre-vote? strict-reconfig-check? enable-grpc-gateway? initial-corrupt-check? compact-hash-check-enabled? "
            + "enable-lease-checkpoint? enable-lease-checkpoint-persist?"),
        .. Ignored(
            "ActorQuorum has its own limits and timeouts",
            "max-concurrent-streams grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout raft-read-timeout "
            + "raft-write-timeout socket-reuse-port? socket-reuse-address? initial-election-tick-advance? max-learners "
            + "compact-hash-check-time downgrade-check-time wait-cluster-ready-timeout"),
        .. Ignored("ActorQuorum has its own password hashes", "bcrypt-cost"),
        .. Ignored(
            "discovery is not in use",
            "discovery-cacert discovery-cert discovery-key discovery-user discovery-password discovery-dial-timeout "
            + "discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout discovery-insecure-transport? "
            + "discovery-insecure-skip-tls-verify?"),
        .. Ignored(
            "etcd ignores it too",
            "cluster-active-size? cluster-remove-delay? cluster-sync-interval? config? force? max-result-buffer? max-retry-attempts? "
            + "peer-heartbeat-interval? peer-election-timeout? retry-interval? snapshot? v? vv? test.coverprofile? test.outputdir?"),
        .. Ignored("the operating system chooses the newest version of TLS", "tls-max-version"),
        .. Ignored("a node does not connect to its own client address", "client-cert-file client-key-file"),
        .. Ignored("members never check the address that a connection comes from", "peer-skip-client-san-verification?"),
        .. Ignored(
            "ActorQuorum has its own logs and metrics",
            "logger log-output log-package-levels enable-log-rotation? log-rotation-config-json metrics enable-pprof? "
            + "warning-apply-duration warning-unary-request-duration enable-distributed-tracing? "
            + "distributed-tracing-address distributed-tracing-service-name "
            + "distributed-tracing-instance-id distributed-tracing-sampling-rate"),
        .. Ignored(
            "ActorQuorum does not have that feature",
            "feature-gates v2-deprecation discovery-fallback discovery-proxy discovery-srv-name self-signed-cert-validity "
            + "set-member-localaddr? proxy-failure-wait proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout"),

        .. Rejected("it can split the cluster at every start. To recover from a lost quorum, run `aq recover` once", "force-new-cluster?"),
        .. Rejected("every write is flushed. For a store that needs no disk, set ACTORQUORUM__STORAGE=memory", "unsafe-no-fsync?"),
        .. Rejected("only the v3 API is served", "enable-v2? enable-v2v3 proxy", "off"),
        .. Rejected("list the members in --initial-cluster", "discovery discovery-srv discovery-endpoints discovery-token"),
        .. Rejected("self-signed certificates do not authenticate anyone. Create certificates with `aq certs`", "auto-tls? peer-auto-tls?"),
        .. Rejected("a member uses one certificate for incoming and outgoing connections", "peer-client-cert-file peer-client-key-file"),

        // These are not etcd flags, but Bitnami's image uses them to enable authentication.
        .. Rejected("authentication would stay off. Run `aq user add root` and `aq auth enable` once", "root-password root-password-file"),
    ]).ToDictionary(flag => flag.Name);

    public static IEnumerable<string> Names => s_flags.Keys;

    /// <summary>Returns null if etcd has no such flag.</summary>
    public static Flag? Find(string name) =>
        s_flags.GetValueOrDefault(name.StartsWith(Experimental, StringComparison.Ordinal) ? name[Experimental.Length..] : name);

    private static IEnumerable<Flag> Used(string names) => names.Split(' ').Select(name => new Flag(name.TrimEnd('?'), name[^1] == '?'));

    private static IEnumerable<Flag> Ignored(string why, string names) => Used(names).Select(flag => flag with { IgnoredBecause = why });

    private static IEnumerable<Flag> Rejected(string why, string names, params string[] acceptedValues) =>
        Used(names).Select(flag => flag with { RejectedBecause = why, AcceptedValues = acceptedValues });
}
