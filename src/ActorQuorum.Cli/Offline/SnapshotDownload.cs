using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Downloads a snapshot from the first node that sends one. The file gets its final name only after it has been flushed and verified.
/// </summary>
internal static class SnapshotDownload
{
    private const string Incomplete = "the snapshot download was incomplete";

    /// <exception cref="CommandFailedException">No node sent a snapshot.</exception>
    public static async Task<SnapshotSummary> SaveAsync(Session session, string path, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            var rules = CallRules.Read(timeout) with { SkipsProbes = true };
            return await session.StreamAsync(AttemptAsync, rules, TimeProvider.System, cancellationToken);
        }
        catch (CallFailedException failure)
        {
            throw new CommandFailedException(ExitCode.NoQuorum, $"no node sent a snapshot: {failure.Message}.");
        }

        async Task<SnapshotSummary> AttemptAsync(StreamAttempt attempt)
        {
            try
            {
                return await SaveAsync(attempt.Endpoint, path, cancellationToken);
            }
            catch (CallFailedException e) when (e.Failure is not (CallFailure.NotSent or CallFailure.NotTaken))
            {
                // Another node may succeed. But no node is asked twice, because a download can be large.
                throw new CallFailedException(CallFailure.AnswerLost, e.Message, e) { Address = e.Address, IsLasting = true };
            }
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
