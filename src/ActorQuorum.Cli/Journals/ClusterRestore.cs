using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Restores one cluster of a journal backup into a node's data directory, for <c>aq journal restore</c>. If the journal is sharded over
/// several clusters, it then starts the node briefly to rewrite the stored cluster map, so that the restored clusters refer to each other
/// and not to the originals.
/// </summary>
internal static class ClusterRestore
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(10);

    public static async Task RunAsync(
        BackupIndex index, string path, SnapshotRestore restore, NodeOptions options, IReadOnlyDictionary<string, string> endpoints)
    {
        using (var file = SnapshotSummary.Open(path))
        {
            var now = DateTimeOffset.UtcNow;
            var (header, _) = restore.RestoreAlone(file, path, QuorumNode.NewId, now);
            OfflineNode.WarnAboutClock(new(now, header.Created));
        }

        if (index.Endpoints.Count == 1) return;

        // Start the node only to rewrite the map. It serves no clients, and the user's scripts for role changes (Roles) are turned off.
        using var timeout = new CancellationTokenSource(s_timeout);
        try
        {
            await using var node = await QuorumNode.StartAsync(options with { Roles = new() }, NullLoggerFactory.Instance, timeout.Token);
            foreach (var prefix in index.KeyPrefixes) await SeparateAsync(node.Store, new(prefix), index, endpoints, timeout.Token);
        }
        catch (Exception e) when (e is not CommandFailedException)
        {
            throw new CommandFailedException(
                $"{e.Message.TrimEnd('.')}. Delete {options.DataDirectory}, and restore this cluster again.", e);
        }
    }

    /// <summary>Rewrites the cluster map of one journal (key prefix). It retries, because the node must first elect itself.</summary>
    private static async Task SeparateAsync(
        QuorumStore store, PersistenceKeys keys, BackupIndex index, IReadOnlyDictionary<string, string> endpoints,
        CancellationToken cancellationToken)
    {
        for (var backoff = Backoff.Quick(); ; await Task.Delay(backoff.Next(), cancellationToken))
        {
            try
            {
                await JournalSeparation.SeparateAsync(store, keys, endpoints, index.Id, cancellationToken);
                return;
            }
            catch (QuorumException e) when (e.IsTemporary)
            {
                // The request had no effect, so it is safe to retry.
            }
        }
    }
}
