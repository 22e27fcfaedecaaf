using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.RoleScripting;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Node.Backups;

/// <summary>
/// Runs <c>backup.command</c>, the operator's script that typically uploads a finished automatic backup, with the backup's path as its
/// argument.
/// </summary>
internal sealed class BackupCommand(NodeOptions options, BackupThread thread, TimeProvider time, ILogger log)
{
    private readonly RoleScript _script = new("backup.command", Path.GetFullPath(options.Backup.Command!));
    private readonly ScriptRunner _runner = new(options.Name, options.ClusterName, options.Backup.CommandTimeout, time, log);

    /// <summary>
    /// Runs the command. A fork, such as a restore drill, gets a different cluster name in its environment, so that its uploads do not mix
    /// with those of the original.
    /// </summary>
    /// <exception cref="IOException">The command has failed.</exception>
    public async Task RunAsync(StoredBackup backup, ClusterLineage lineage, CancellationToken stopping)
    {
        Dictionary<string, string?> environment = new() { ["ACTORQUORUM_CLUSTER_ID"] = $"{lineage.Cluster.Id:x}" };
        if (lineage.IsFork) environment["ACTORQUORUM_CLUSTER"] = $"{options.ClusterName}-{lineage.Cluster.Id:x}";
        var running = await thread.RunAsync(_script.Path, StartAsync).ConfigureAwait(false);
        if (!await running.ConfigureAwait(false)) throw new IOException($"backup.command failed for {backup.Path}");

        // Check first that the executable can be read. If its disk hangs, Process.Start would hang while holding a process-wide lock, and
        // the node could no longer start its other scripts, such as those that run on a role change.
        Task<bool> StartAsync(CancellationToken abandoned)
        {
            if (BackupSettingsValidator.ValidateCommand(options.Backup) is { } error) throw new IOException(error);
            abandoned.ThrowIfCancellationRequested();
            return _runner.RunAsync(_script, backup.Path, environment, stopping);
        }
    }
}
