using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Offline;

/// <summary>
/// Downloads a snapshot from one of the nodes. The file gets its final name only after it has been flushed and verified.
/// </summary>
internal static class SnapshotDownload
{
    private const string Incomplete = "the snapshot download was incomplete";

    /// <exception cref="CommandFailedException">No node sent a snapshot.</exception>
    public static Task<SnapshotSummary> SaveAsync(BackupSources sources, string path, CancellationToken cancellationToken) =>
        sources.DownloadFromBestAsync((endpoint, request) => SaveAsync(endpoint, request, path, cancellationToken));

    /// <summary>Writes a snapshot to standard output. Once it has begun, no other node can take over.</summary>
    /// <exception cref="CommandFailedException">The output is incomplete.</exception>
    public static async Task PrintAsync(BackupSources sources, CancellationToken cancellationToken)
    {
        if (!Console.IsOutputRedirected)
            throw CommandFailedException.Usage("a snapshot is binary, so redirect the output to a file or a program.");

        // Only Linux shows whether both streams go to one file. Elsewhere, a warning on standard error can still corrupt the snapshot.
        if (new FileInfo("/proc/self/fd/1").LinkTarget is { } target and not "/dev/null"
            && target == new FileInfo("/proc/self/fd/2").LinkTarget)
        {
            throw CommandFailedException.Usage("messages would corrupt the snapshot, so redirect standard error to another file.");
        }

        using var output = new SnapshotOutput();
        await sources.DownloadFromBestAsync(PrintFromAsync);
        if (!Console.IsErrorRedirected)
            await Console.Error.WriteLineAsync($"Wrote {output.SizeBytes} bytes, and verified their hash.", CancellationToken.None);

        async Task<bool> PrintFromAsync(Endpoint endpoint, SnapshotRequest request)
        {
            try
            {
                await endpoint.StreamAsync(
                    (node, options) => node.Maintenance.Snapshot(request, options), piece => output.WriteAsync(piece.Blob.Memory),
                    cancellationToken);
            }
            catch (CallFailedException failure) when (output.SizeBytes > 0)
            {
                throw new CommandFailedException($"{Incomplete}: {failure.Message}. Discard the output.", failure);
            }

            output.Complete();
            return true;
        }
    }

    private static async Task<SnapshotSummary> SaveAsync(
        Endpoint endpoint, SnapshotRequest request, string path, CancellationToken cancellationToken)
    {
        using var file = new AtomicFile(path);
        var left = ulong.MaxValue;
        await endpoint.StreamAsync((node, options) => node.Maintenance.Snapshot(request, options), async piece =>
        {
            left = piece.RemainingBytes;
            await file.Stream.WriteAsync(piece.Blob.Memory, cancellationToken);
        }, cancellationToken);
        if (left != 0) throw new CallFailedException(CallFailure.ResponseLost, Incomplete) { Address = endpoint.Address };
        file.Close();
        var summary = SnapshotSummary.ReadAndVerify(file.PartPath);
        file.Commit(replaces: false);
        return summary;
    }
}
