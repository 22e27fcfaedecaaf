using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Polls all clusters of a journal, and reports for each one how many slices (hash partitions of the persistence IDs) it owns and whether
/// it can serve them.
/// </summary>
/// <remarks>
/// A view (<c>JournalView</c>) is one version of the journal's map, and has a client for each cluster, called a part (<c>JournalPart</c>).
/// </remarks>
internal static class JournalStatusPoll
{
    /// <summary>Returns the status of each cluster, waiting up to <paramref name="timeout"/> for each request.</summary>
    /// <exception cref="QuorumException">The journal's list of clusters cannot be read.</exception>
    public static async Task<List<JournalClusterStatus>> RunAsync(
        JournalRouter router, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await WithTimeoutAsync(token => router.GetViewAsync(token).AsTask(), "").AnyContext();
        var (view, failures) = await router.PollAllAsync(
            part => WithTimeoutAsync(token => router.VerifyAsync(part, token), part.IsMapped ? $"cluster '{part.Name}': " : ""),
            cancellationToken).AnyContext();
        return Describe(view, failures);

        async Task WithTimeoutAsync(Func<CancellationToken, Task> request, string subject)
        {
            using var limit = new CancellationTokenSource(timeout, Scheduler.Time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, cancellationToken);
            try
            {
                await request(linked.Token).AnyContext();
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                throw new QuorumException(
                    QuorumError.TimedOut,
                    $"{subject}no response within {timeout.TotalSeconds} s. Check that a majority of the nodes is running.");
            }
        }
    }

    /// <summary>
    /// Builds each cluster's status from the map. <paramref name="failures"/> holds each cluster's error by cluster number, or is null if
    /// the clusters were not polled.
    /// </summary>
    public static List<JournalClusterStatus> Describe(JournalView view, QuorumException?[]? failures = null)
    {
        // A slice's chain lists the number of its current owner first, and then its former owners. Without a map, cluster 0 owns all
        // slices.
        var chains = Enumerable.Range(0, Slices.Count).Select(slice => view.Map?.GetChain(slice) ?? [0]).ToList();

        // The first SealedMoves reassignments of slices have taken effect, and the rest are only planned.
        var planned = view.Map?.Moves.Skip(view.Map.SealedMoves).ToList() ?? [];
        return
        [
            .. view.Parts.Select((part, number) => new JournalClusterStatus
            {
                Name = part.Name,
                Endpoints = part.Cluster.Endpoints.Split(',', StringSplitOptions.RemoveEmptyEntries),
                Slices = chains.Count(chain => chain[0] == number),
                FormerSlices = chains.Count(chain => chain.Skip(1).Contains(number)),
                PlannedSlices = planned.Where(move => move.To == number).Sum(move => move.Slices.Length),
                Problem = failures?[number],
            }),
        ];
    }
}
