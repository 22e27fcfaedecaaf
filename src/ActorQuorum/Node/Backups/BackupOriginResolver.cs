using ActorQuorum.Configuration;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Determines which cluster each file in the backup directory belongs to. Clusters with the same cluster and member names share file
/// prefixes, for example after data loss or during a restore drill (a test cluster restored next to the original), and must not prune each
/// other's backups. It is not thread-safe, and is used only on the <see cref="BackupThread"/>.
/// </summary>
internal sealed class BackupOriginResolver(NodeOptions options, Action onProgress)
{
    private const int MaxKnown = 1024;

    /// <summary>
    /// The origin of each data directory's backups, by the directory's incarnation (unique ID). All backups of one directory have the same
    /// origin, so only one header is read.
    /// </summary>
    private readonly Dictionary<ulong, BackupOrigin> _origins = [];

    public void Add(ulong incarnation, BackupOrigin origin)
    {
        if (_origins.Count >= MaxKnown) _origins.Clear();
        _origins[incarnation] = origin;
    }

    /// <summary>Whether a backup is known to be from the cluster of a data directory.</summary>
    public bool IsOfCluster(StoredBackup backup, ulong incarnation)
    {
        if (backup.Incarnation == incarnation) return true;
        if (!_origins.TryGetValue(incarnation, out var ours) || FindOrigin(backup) is not { } origin) return false;

        // An in-memory cluster gets a new bootstrap ID at each start, so compare only the cluster ID. Otherwise the backups from earlier
        // starts would count as another cluster's, and never be pruned.
        return options.Storage == StorageKind.Disk ? origin == ours : origin.ClusterId == ours.ClusterId;
    }

    /// <summary>
    /// Returns the newest backup of an earlier cluster if the cluster of <paramref name="ours"/> started empty, which suggests that data
    /// was lost. Only such a cluster has the ID that follows from the configuration.
    /// </summary>
    public StoredBackup? FindLostData(List<StoredBackup> all, StoredBackup ours) =>
        FindOrigin(ours)?.ClusterId == ClusterIdentity.Create(options with { Join = null }).ClusterId ? FindEarlier(all, ours) : null;

    /// <summary>
    /// Returns the newest backup of a different cluster that was bootstrapped before the cluster of <paramref name="ours"/>, or null.
    /// </summary>
    private StoredBackup? FindEarlier(List<StoredBackup> all, StoredBackup ours) => all
        .Where(backup => FindOrigin(backup)?.BootstrapId < FindOrigin(ours)?.BootstrapId && !IsOfCluster(backup, ours.Incarnation))
        .MaxBy(backup => backup.Time);

    private BackupOrigin? FindOrigin(StoredBackup backup)
    {
        if (_origins.TryGetValue(backup.Incarnation, out var known)) return known;
        var origin = BackupOrigin.Read(backup.Path);
        onProgress();
        if (origin is not null) Add(backup.Incarnation, origin);
        return origin;
    }
}
