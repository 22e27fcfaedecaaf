using ActorQuorum.Configuration;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Reports a problem to the operator when a cluster used to take automatic backups, but no member takes them any more, for example because
/// the only such member was replaced. Each peer message's header says whether its sender takes backups. A marker file in the data directory
/// records that some member once did, so a node without a disk reports nothing.
/// </summary>
internal sealed class BackupCoverageMonitor(NodeOptions options, Func<BackupSource> getSource, Func<MemberId, bool?> takesBackups)
{
    private const string MarkerText = "A member has taken automatic backups. Delete this file if they have ended on purpose.\n";

    private static readonly TimeSpan s_period = TimeSpan.FromSeconds(5);

    /// <summary>Whether the marker file exists. Null until it has been checked.</summary>
    private bool? _hasMarker;

    private string MarkerPath => Path.GetFullPath(Path.Combine(options.DataDirectory, "backups-expected"));

    /// <summary>Starts the periodic check, on a timer with its own thread because the check may wait for the disk.</summary>
    public ITimer? Start()
    {
        if (options.Storage != StorageKind.Disk) return null;
        Check();
        return ThreadedTime.Instance.CreateTimer(_ => Check(), null, s_period, s_period);
    }

    private void Check()
    {
        var (replica, _, problems) = getSource();
        var coverage = replica.OtherMembers.Select(member => takesBackups(member.Id))
            .Append(options.Backup.Directory is not null).ToList();
        var isCovered = coverage.Contains(true);
        if (isCovered && _hasMarker != true)
            _hasMarker = HintFile.TryWrite(new LocalFileSystem(), MarkerPath, MarkerText, isDurable: false);
        if (!isCovered && _hasMarker != false) _hasMarker = File.Exists(MarkerPath);
        if (isCovered || _hasMarker == false)
        {
            problems.Clear(ProblemKind.BackupsEnded);
        }

        // Report the problem only if every member is known to take no backups (null means unknown), and the cluster has a leader.
        else if (!coverage.Contains(null) && !replica.Core.Leader.IsNone)
        {
            problems.Set(new(
                ProblemKind.BackupsEnded, $"No member of the cluster of {replica.Name} takes automatic backups any more.",
                $"Set backup.directory on a member, and restart that member. "
                + $"If you want no backups, delete {MarkerPath} on {replica.Name}."));
        }
    }
}
