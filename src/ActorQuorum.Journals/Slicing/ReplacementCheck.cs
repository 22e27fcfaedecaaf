using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Rejects the answers of a cluster that was replaced while it was down (docs/internals/journal-clusters.md, "A replaced cluster"). Its
/// own share is still valid, so only the other clusters can tell: their map is two leaps ahead. Any thread can use this class.
/// </summary>
internal sealed class ReplacementCheck(JournalRouter router, JournalPart part)
{
    /// <summary>A step in the map's version that adding clusters can never reach.</summary>
    public const long Leap = 1 << 16;

    /// <summary>A leap begins only when all clusters have the previous one. So none of them is ever this far behind.</summary>
    public const long MissedVersions = 2 * Leap;

    /// <summary>The former cluster can be less far behind, because it may have decided a version that no other one knows.</summary>
    private const long MinMissedVersions = MissedVersions - (Leap / 2);

    /// <summary>A cluster that has answered within this time has not been stopped, replaced and started again.</summary>
    private static readonly TimeSpan s_silence = TimeSpan.FromSeconds(5);

    /// <summary>The longest wait for another cluster, which may be down.</summary>
    private static readonly TimeSpan s_grace = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private long? _answeredAt;
    private Task _asking = Task.CompletedTask;

    /// <summary>Whether a cluster with this share has been replaced.</summary>
    public async Task<bool> IsReplacedAsync(JournalShare? share, CancellationToken cancellationToken)
    {
        var version = router.Current!.Version;
        if (share is null || version - share.Version < MinMissedVersions) return false;

        // The share may have been read before the leaps.
        var (found, _) = await part.ReadShareAsync(part.Unqueued, cancellationToken).AnyContext();
        return part.FindShare(found) is { } now && now.RaftId == part.GetRaftId(found) && version - now.Version >= MinMissedVersions;
    }

    /// <summary>Follows each answer, because a request can wait through a whole outage. A busy cluster costs no request.</summary>
    public async Task OnAnsweredAsync(bool isWrite)
    {
        // A restore works on one cluster, without a view of the others.
        if (router.Current?.Map is null) return;
        await AskAfterSilenceAsync().AnyContext();
        if (router.Current!.Version - (part.Share?.Version ?? 0) < MinMissedVersions) return;
        try
        {
            await router.VerifyAsync(part, CancellationToken.None).AnyContext();
        }
        catch (QuorumException e) when (isWrite)
        {
            throw new QuorumException(QuorumError.OutcomeUnknown, e.Message, e);
        }
    }

    private Task AskAfterSilenceAsync()
    {
        var time = Scheduler.Time;
        lock (_gate)
        {
            if (_answeredAt is not { } last || time.GetElapsedTime(last) >= s_silence) _asking = AskOthersAsync();
            _answeredAt = time.GetTimestamp();
            return _asking;
        }
    }

    private async Task AskOthersAsync()
    {
        var asking = Task.WhenAll(router.Current!.Parts.Where(other => other.Name != part.Name).Select(AskAsync));
        await asking.WaitAsync(s_grace, Scheduler.Time).AnyContext(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task AskAsync(JournalPart other)
    {
        try
        {
            var (found, _) = await other.ReadShareAsync(other.Unqueued, CancellationToken.None).AnyContext();
            if (other.FindShare(found)?.Version - router.Current!.Version >= Leap)
                await router.VerifyAsync(other, found, CancellationToken.None).AnyContext();
        }
        catch (QuorumException)
        {
            // The requests for that cluster's own slices report this.
        }
    }
}
