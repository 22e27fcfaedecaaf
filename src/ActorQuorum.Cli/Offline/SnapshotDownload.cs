using System.Diagnostics;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Downloads a snapshot from the first node that sends one. The file gets its final name only after it has been flushed and verified.
/// </summary>
internal static class SnapshotDownload
{
    private const string Incomplete = "the snapshot download was incomplete";

    /// <exception cref="CommandFailedException">No node sent a snapshot.</exception>
    public static async Task<SnapshotSummary> SaveAsync(
        IReadOnlyList<Endpoint> endpoints, string path, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var rounds = new RetryRounds(Stopwatch.GetTimestamp(), timeout);
        while (true)
        {
            var failures = new List<CallFailedException>();
            foreach (var endpoint in endpoints)
            {
                try
                {
                    return await SaveAsync(endpoint, path, cancellationToken);
                }
                catch (CallFailedException e)
                {
                    failures.Add(e);
                }
            }

            // A download that has begun is not repeated, because it can be large.
            var failure = CallFailedException.Combine(failures);
            if (!failures.TrueForAll(e => e.Failure is CallFailure.NotSent or CallFailure.NotTaken)
                || !await rounds.WaitAsync(failure, cancellationToken))
                throw new CommandFailedException(ExitCode.NoQuorum, $"no node sent a snapshot: {failure.Message}.");
        }
    }

    private static async Task<SnapshotSummary> SaveAsync(Endpoint endpoint, string path, CancellationToken cancellationToken)
    {
        using var file = new WholeFile(path);
        var left = ulong.MaxValue;
        await endpoint.StreamAsync((node, options) => node.Maintenance.Snapshot(new(), options), async piece =>
        {
            left = piece.RemainingBytes;
            await file.Stream.WriteAsync(piece.Blob.Memory, cancellationToken);
        }, cancellationToken);
        if (left != 0) throw new CallFailedException(CallFailure.AnswerLost, Incomplete) { Address = endpoint.Address };
        file.Close();
        var summary = SnapshotSummary.ReadAndVerify(file.PartPath);
        file.Commit(replaces: false);
        return summary;
    }
}
