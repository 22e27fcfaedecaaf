using ActorQuorum.Commands;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.ScaleOut;

/// <summary>
/// Polls all clusters of a journal, and reports for each one how many slices (hash partitions of the persistence IDs) it owns and whether
/// it can serve them.
/// </summary>
internal static class JournalStatusPoll
{
    /// <summary>Returns the status of each cluster, waiting up to <paramref name="timeout"/> for each request.</summary>
    /// <exception cref="QuorumException">The journal's list of clusters cannot be read.</exception>
    public static async Task<List<JournalClusterStatus>> RunAsync(
        JournalRouter router, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await WithTimeoutAsync(token => router.GetTopologyAsync(token).AsTask(), "").AnyContext();
        var (topology, failures) = await router.PollAllAsync(
            cluster => WithTimeoutAsync(token => router.VerifyAsync(cluster, token), cluster.HasMap ? $"cluster '{cluster.Name}': " : ""),
            cancellationToken).AnyContext();
        return Describe(topology, failures);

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
    public static List<JournalClusterStatus> Describe(JournalTopology topology, QuorumException?[]? failures = null)
    {
        // For each slice, the index of its current owner, and then those of its former owners. Without a map, cluster 0 owns all slices.
        var ownersBySlice = Enumerable.Range(0, Slices.Count).Select(slice => topology.Map?.GetOwnerHistory(slice) ?? [0]).ToList();

        // The first SealedMoves reassignments of slices have taken effect, and the rest are only planned.
        var planned = topology.Map?.Moves.Skip(topology.Map.SealedMoves).ToList() ?? [];
        return
        [
            .. topology.Clusters.Select((cluster, number) => new JournalClusterStatus
            {
                Name = cluster.Name,
                Endpoints = cluster.MapEntry.Endpoints.Split(',', StringSplitOptions.RemoveEmptyEntries),
                Slices = ownersBySlice.Count(owners => owners[0] == number),
                FormerSlices = ownersBySlice.Count(owners => owners.Skip(1).Contains(number)),
                PlannedSlices = planned.Where(move => move.To == number).Sum(move => move.Slices.Length),
                Problem = failures?[number],
            }),
        ];
    }
}
