using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Journals.Growth;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Cli.Journals;

/// <summary>Restores one cluster of a journal into a node's data directory, and gives it the map of the restored journal.</summary>
internal static class ClusterRestore
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(10);

    public static async Task RunAsync(BackupIndex index, string path, NodeOptions options, IReadOnlyDictionary<string, string> endpoints)
    {
        var restore = new SnapshotRestore(new LocalFileSystem(), options, OfflineNode.NewIncarnation);
        OfflineNode.Run(() =>
        {
            using var file = SnapshotSummary.Open(path);
            var now = DateTimeOffset.UtcNow;
            var (head, _) = restore.RestoreAlone(file, path, OfflineNode.NewClusterId, now);
            OfflineNode.WarnAboutClock(new(now, head.Created));
            return ExitCode.Ok;
        });
        if (restore.FindSpaceWarning() is { } warning) ErrorLine.Write(warning);
        if (index.Endpoints.Count == 1) return;

        // The node runs for one command, without clients and without the scripts of its roles.
        using var timeout = new CancellationTokenSource(s_timeout);
        try
        {
            await using var node = await QuorumNode.StartAsync(options with { Roles = new() }, NullLoggerFactory.Instance, timeout.Token);
            foreach (var prefix in index.KeyPrefixes) await SeparateAsync(node.Store, new(prefix), index, endpoints, timeout.Token);
        }
        catch (Exception e) when (e is not CommandFailedException)
        {
            throw new CommandFailedException(
                ExitCode.Failed, $"{e.Message.TrimEnd('.')}. Delete {options.DataDirectory}, and restore this cluster again.", e);
        }
    }

    /// <summary>The node must first elect itself, and raise the feature level of an older backup.</summary>
    private static async Task SeparateAsync(
        QuorumStore store, PersistenceKeys keys, BackupIndex index, IReadOnlyDictionary<string, string> endpoints,
        CancellationToken cancellationToken)
    {
        for (var pauses = Backoff.Quick(); ; await Task.Delay(pauses.Next(), cancellationToken))
        {
            try
            {
                if (await JournalSeparation.TrySeparateAsync(store, keys, endpoints, index.Id, cancellationToken)) return;
            }
            catch (QuorumException e) when (e.IsTemporary)
            {
                // The request had no effect.
            }
        }
    }
}
