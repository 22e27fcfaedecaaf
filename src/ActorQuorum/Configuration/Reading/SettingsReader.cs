using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Core.Raft.Messages;

namespace ActorQuorum.Configuration.Reading;

/// <summary>
/// Converts the sections of a node's configuration to their options records for <see cref="NodeOptionsReader"/>, and checks the range of
/// each key. <c>reference.conf</c> documents the ranges.
/// </summary>
internal static class SettingsReader
{
    public const long KiB = 1L << 10;
    public const long MiB = 1L << 20;
    public const long GiB = 1L << 30;
    public const long TiB = 1L << 40;

    /// <summary>The names of the runtimes, for the configuration and the command line.</summary>
    public static IReadOnlyDictionary<string, NodeRuntime> Runtimes { get; } = SettingsSection.GetChoices<NodeRuntime>();

    /// <summary>Returns the <c>storage</c> section. <c>storage = memory</c> is shorthand for <c>storage.kind = memory</c>.</summary>
    public static SettingsSection StorageSection(SettingsSection root, Origin start)
    {
        var field = root.Field("storage");
        if (field.Value is HoconScalar { Kind: ScalarKind.String } kind)
        {
            var fields = new OrderedDictionary<string, HoconField> { ["kind"] = new(field.KeyOrigin, kind) };
            var reference = (HoconObject)ReferenceConfiguration.Values.Fields["storage"].Value;
            return new SettingsSection("storage", new HoconObject(kind.Origin, fields), reference, start);
        }

        // "kind" is missing only if this object overrode an earlier shorthand string. Fail rather than silently default to disk.
        if (field.Value is HoconObject o && !o.Fields.ContainsKey("kind"))
        {
            throw field.KeyOrigin.Error(
                "this object replaces an earlier string for storage: write storage.kind instead of the string.");
        }

        return root.Section("storage");
    }

    public static StorageOptions ReadLog(SettingsSection storage) => new()
    {
        SegmentSizeBytes = storage.Size("segment-size", 64 * KiB, GiB),
        ReserveBytes = storage.Size("reserve", 0, TiB),
        CheckInterval = storage.IsOff("check-interval")
            ? null
            : storage.Duration("check-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(366)),
        QuotaBytes = storage.IsNull("quota") ? null : storage.Size("quota", MiB, TiB),
        DiskQuotaBytes = storage.IsNull("disk-quota") ? null : storage.Size("disk-quota", MiB, 16 * TiB),
        CacheSizeBytes = storage.IsNull("cache-size") ? null : storage.Size("cache-size", 0, 64 * GiB),
        IndexMemoryBytes = storage.IsNull("index-memory") ? null : storage.Size("index-memory", 64 * KiB, 64 * GiB),
        MaintenanceRateBytes = storage.Size("maintenance-rate", MiB, TiB),
    };

    public static ElectionOptions ReadElection(SettingsSection section)
    {
        var heartbeat = section.Duration("heartbeat", TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(10));
        var timeout = section.Duration("timeout", TimeSpan.FromMilliseconds(2), TimeSpan.FromMinutes(5));
        if (heartbeat * 2 > timeout)
        {
            throw section.Error(
                section.IsSet("heartbeat") ? "heartbeat" : "timeout",
                $"is invalid: the heartbeat of {heartbeat.TotalMilliseconds}ms must be at most half of the timeout of "
                + $"{timeout.TotalMilliseconds}ms, or a single lost heartbeat would depose the leader.");
        }

        return new ElectionOptions
        {
            Protocol = section.Choice<ElectionProtocol>("protocol"),
            Heartbeat = heartbeat,
            Timeout = timeout,
            Priority = section.Count("priority", 0, Candidacy.MaxPriority),
            Constant = BroadcastElectionReader.Read(section.Section("constant")),
        };
    }

    public static LimitOptions ReadLimits(SettingsSection section)
    {
        var limits = new LimitOptions
        {
            RequestSizeBytes = (int)section.Size("request-size", KiB, 64 * MiB),
            FrameSizeBytes = (int)section.Size("frame-size", 64 * KiB, 256 * MiB),
            PendingRequests = section.Count("pending-requests", 1, 1_000_000),
            PendingSizeBytes = section.Size("pending-size", MiB, 16 * GiB),
            ClientMemoryBytes = section.Size("client-memory", 16 * MiB, TiB),
            RequestTimeout = section.Duration("request-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
            AppendSizeBytes = (int)section.Size("append-size", KiB, 64 * MiB),
            AppendWindow = section.Count("append-window", 1, 4096),
            CatchUpRateBytes = section.Size("catch-up-rate", 64 * KiB, TiB),
            ApplyWindow = section.Count("apply-window", 1, 1_000_000),
            TurnMessages = section.Count("turn", 1, 100_000),
            PeerQueue = section.Count("peer-queue", 16, 1_000_000),
        };
        if (limits.PendingSizeBytes < limits.RequestSizeBytes)
        {
            throw section.Error(
                "pending-size",
                $"is invalid: limits.pending-size ({limits.PendingSizeBytes} bytes) must be at least limits.request-size "
                + $"({limits.RequestSizeBytes}).");
        }

        if (limits.FrameSizeBytes >= limits.RequestSizeBytes + limits.AppendSizeBytes) return limits;
        string[] keys = ["frame-size", "request-size", "append-size"];
        throw section.Error(
            keys.FirstOrDefault(section.IsSet) ?? keys[0],
            $"is invalid: limits.frame-size ({limits.FrameSizeBytes} bytes) must be at least limits.request-size "
            + $"({limits.RequestSizeBytes}) and limits.append-size ({limits.AppendSizeBytes}) together, "
            + "because a frame can contain a full AppendEntries and one more command.");
    }

    public static SnapshotOptions ReadSnapshot(SettingsSection section, SettingsSection limits)
    {
        var frameBytes = limits.Size("frame-size", 64 * KiB, 256 * MiB);
        var snapshot = new SnapshotOptions
        {
            Entries = section.Count("entries", 1, 100_000_000),
            SizeBytes = section.Size("size", 64 * KiB, TiB),
            TrailingEntries = section.Count("trailing-entries", 0, 100_000_000),
            TrailingSizeBytes = section.Size("trailing-size", 0, TiB),
            HeldEntries = section.Count("held-entries", 1, 100_000_000),
            HeldSizeBytes = section.Size("held-size", MiB, TiB),
            RateBytes = section.Size("rate", MiB, TiB),
            ChunkSizeBytes = (int)section.Size("chunk-size", 4 * KiB, 16 * MiB),
        };

        // Leave 1 KiB of the frame for the message header. The default chunk size is reduced to fit, but an explicit size is not.
        if (!section.IsSet("chunk-size"))
            return snapshot with { ChunkSizeBytes = (int)Math.Min(snapshot.ChunkSizeBytes, frameBytes - KiB) };
        return snapshot.ChunkSizeBytes <= frameBytes - KiB
            ? snapshot
            : throw section.Error(
                "chunk-size",
                $"is invalid: a chunk of {snapshot.ChunkSizeBytes} bytes plus 1KiB must fit into limits.frame-size ({frameBytes} bytes).");
    }

    public static CompactionOptions ReadCompaction(SettingsSection section) => new()
    {
        MaxAge = section.IsOff("max-age") ? null : section.Duration("max-age", TimeSpan.FromSeconds(1), TimeSpan.FromDays(366)),
        MaxRevisions = section.IsOff("max-revisions") ? null : section.Count("max-revisions", 1, int.MaxValue),
    };

    public static BackupOptions ReadBackup(SettingsSection section)
    {
        var backup = new BackupOptions
        {
            Directory = section.OptionalPath("directory"),
            Period = section.Duration("period", TimeSpan.FromSeconds(1), TimeSpan.FromDays(366)),
            Keep = section.Count("keep", 1, 10_000),
            Command = section.OptionalPath("command"),
            CommandTimeout = section.Duration("command-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1)),
        };
        return backup is { Directory: null, Command: not null } && !section.IsSet("directory")
            ? throw section.Error("command", "has no effect without a directory: set backup.directory.")
            : backup;
    }

    public static RoleOptions ReadRoles(SettingsSection section) => new()
    {
        OnLeader = section.OptionalPath("on-leader"),
        OnFollower = section.OptionalPath("on-follower"),
        Timeout = section.Duration("timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromHours(1)),
    };

    public static ServerOptions ReadServer(SettingsSection section)
    {
        var tls = ServerTlsReader.Read(section.Section("tls"));
        var addresses = ServerTlsReader.GetAddressReader(tls);
        return new()
        {
            ListenAddresses = addresses.ReadListenList(section, "listen"),
            MonitoringAddresses = AddressReader.Plain.ReadListenList(section, "monitoring-listen"),
            AllowedHosts = section.Texts("allowed-hosts"),
            AdminAddress = addresses.ReadListen(section, "admin-address"),
            IsInsecure = section.Flag("insecure"),
            AllowsRemoteAdministration = section.Flag("remote-administration"),
            MaxTxnOperations = section.Count("max-txn-ops", 1, 1_000_000),
            ProgressInterval = section.Duration("progress-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1)),
            TokenIdleTime = section.Duration("token-idle-time", TimeSpan.FromSeconds(1), TimeSpan.FromDays(366)),
            TokenMaxAge = section.IsOff("token-max-age")
                ? null
                : section.Duration("token-max-age", TimeSpan.FromSeconds(1), TimeSpan.FromDays(366)),
            SlowRequestTime = section.IsOff("slow-request-time")
                ? null
                : section.Duration("slow-request-time", TimeSpan.FromMilliseconds(1), TimeSpan.FromDays(1)),
            LargeRequestBytes = section.IsOff("large-request-size") ? null : section.Size("large-request-size", KiB, GiB),
            Tls = tls,
        };
    }

    public static MetricsOptions ReadMetrics(SettingsSection section)
    {
        var otlp = section.Section("otlp");
        if (otlp.OptionalText("endpoint") is not { } text) return new MetricsOptions();
        if (!Uri.TryCreate(text, UriKind.Absolute, out var endpoint) || endpoint.Scheme is not ("http" or "https"))
            throw otlp.Error("endpoint", $"must be a URL such as \"http://127.0.0.1:4318/v1/metrics\", but is \"{text}\".");
        return new MetricsOptions
        {
            Otlp = new OtlpOptions
            {
                Endpoint = endpoint,
                Interval = otlp.Duration("interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
                Timeout = otlp.Duration("timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(1)),
            },
        };
    }
}
