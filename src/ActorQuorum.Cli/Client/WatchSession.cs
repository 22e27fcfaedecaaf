using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Client;

/// <summary>The watch behind <c>aq watch</c>. If its node fails, it resumes on another node without missing a revision.</summary>
/// <param name="etcd">The client, which the caller disposes.</param>
/// <param name="timeout">How long to look for another node.</param>
internal sealed class WatchSession(EtcdClient etcd, TimeSpan timeout)
{
    /// <summary>Prints changes until the watch is cancelled.</summary>
    /// <exception cref="CommandFailedException">
    /// The watch was rejected, its next revision was compacted, or no other node could resume it.
    /// </exception>
    public async Task<int> RunAsync(WatchCreateRequest request, Action<WatchResponse> print, CancellationToken cancellationToken)
    {
        if (request.StartRevision == 0)
        {
            // Pin the start revision, so that the watch can resume without a gap even if its node fails before the first event.
            var now = await etcd.GetAsync(new() { Key = request.Key, RangeEnd = request.RangeEnd, CountOnly = true });
            request.StartRevision = now.Header.Revision + 1;
        }

        try
        {
            await foreach (var response in etcd.WatchAsync(request, timeout, cancellationToken)) print(response);
            return ExitCode.Ok;
        }
        catch (QuorumException e)
        {
            throw new CommandFailedException(e.Error == QuorumError.NoLeader ? ExitCode.NoQuorum : ExitCode.Failed, e.Message, e);
        }
        catch (CompactedException e)
        {
            throw new CommandFailedException(
                $"{e.Message}. To start from the oldest available revision, use --rev {e.CompactedRevision}", e);
        }
    }
}
