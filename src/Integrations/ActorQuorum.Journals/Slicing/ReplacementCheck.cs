using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Keeps a journal from using an old cluster that was replaced by a restored one while it was down, and has since come back. Any thread can
/// use this class.
/// </summary>
/// <remarks>
/// The old cluster's own state still looks valid, so only the other clusters can expose it. Each cluster stores a version of the journal's
/// map (its list of clusters), and accepting a replacement advances that version by two large leaps. This class reads the other clusters'
/// versions at a cluster's first response, and at each response that follows five seconds of silence. It rejects the response if the
/// cluster is about two leaps behind.
/// </remarks>
internal sealed class ReplacementCheck(JournalRouter router, JournalClusterClient cluster)
{
    /// <summary>A jump in the map's version that is far larger than adding clusters can ever cause.</summary>
    public const long Leap = 1 << 16;

    /// <summary>
    /// How far a replaced cluster is left behind. A current cluster never lags this much, because a leap begins only when all clusters have
    /// the previous one.
    /// </summary>
    public const long MissedVersions = 2 * Leap;

    /// <summary>
    /// A cluster that is at least this far behind counts as replaced. The value is below <see cref="MissedVersions"/>, because the old
    /// cluster may have committed a few versions that the others never learned of.
    /// </summary>
    private const long MinMissedVersions = MissedVersions - (Leap / 2);

    /// <summary>A cluster that has responded within this time cannot have been stopped, replaced and started again.</summary>
    private static readonly TimeSpan s_silence = TimeSpan.FromSeconds(5);

    /// <summary>The longest wait for another cluster, which may be down.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private MonotonicTimestamp? _lastResponseAt;
    private Task _polling = Task.CompletedTask;

    /// <summary>Whether the cluster that returned <paramref name="assignment"/>  has been replaced.</summary>
    public async Task<bool> IsReplacedAsync(SliceAssignment? assignment, CancellationToken cancellationToken)
    {
        var version = router.Topology!.Version;
        if (assignment is null || version - assignment.Version < MinMissedVersions) return false;

        // Read the assignment again, because it may have been read before the leaps.
        var found = await cluster.ReadAssignmentAsync(cancellationToken).AnyContext();
        return version - cluster.FindValidAssignment(found)?.Version >= MinMissedVersions;
    }

    /// <summary>
    /// Throws if the cluster that has just responded was replaced. The check follows the response instead of preceding the request, because
    /// a request can wait through a whole outage and then reach the old cluster. It sends no extra requests while the cluster responds
    /// regularly.
    /// </summary>
    public async Task OnResponseAsync(bool isWrite)
    {
        // Without a map there are no other clusters to ask, as when the restore command works on a single cluster.
        if (router.Topology?.Map is null) return;
        await PollAfterSilenceAsync().AnyContext();

        // If the cluster's last known version is far behind, verify the cluster, which throws if it was replaced. A write may have been
        // stored by then, so its outcome is reported as unknown.
        if (router.Topology!.Version - (cluster.VerifiedAssignment?.Version ?? 0) < MinMissedVersions) return;
        try
        {
            await router.VerifyAsync(cluster, CancellationToken.None).AnyContext();
        }
        catch (QuorumException e) when (isWrite)
        {
            throw new QuorumException(QuorumError.OutcomeUnknown, e.Message, e);
        }
    }

    private Task PollAfterSilenceAsync()
    {
        lock (_gate)
        {
            if (_lastResponseAt is not { } last || last.Elapsed >= s_silence) _polling = PollOtherClustersAsync();
            _lastResponseAt = MonotonicTimestamp.Now;
            return _polling;
        }
    }

    private async Task PollOtherClustersAsync()
    {
        var polling = Task.WhenAll(router.Topology!.Clusters.Where(other => other.Name != cluster.Name).Select(PollAsync));
        await polling.WaitAsync(s_grace, Scheduler.Time).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Makes the router adopt another cluster's map if that is at least one leap ahead.</summary>
    private async Task PollAsync(JournalClusterClient other)
    {
        try
        {
            var found = await other.ReadAssignmentAsync(CancellationToken.None).AnyContext();
            if (other.FindAssignment(found)?.Version - router.Topology!.Version >= Leap)
                await router.VerifyAsync(other, found, CancellationToken.None).AnyContext();
        }
        catch (QuorumException)
        {
            // Ignore the failure, which the requests for that cluster's own slices report.
        }
    }
}
