using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Storage;

/// <summary>
/// Says when the index cannot take the next entry. A backlog is no reason, because reads wait for the applying. The leader slows the
/// writers instead, to the pace of a quorum. The limits here protect a member that is slower than that quorum.
/// </summary>
internal sealed class ApplyBrake(ActorHost context, Replica node, SnapshotTrigger snapshots)
{
    private const int MaxLayers = 96;

    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(250);

    private TimeSpan _retryAt;
    private string? _loggedFailure;

    public bool MustWait => context.Now < _retryAt || IsMemoryFull || HasTooManyLayers || AwaitsSnapshot;

    private bool IsMemoryFull => snapshots.IsCapturing && node.View.State.View.Index.WaitingBytes >= node.MaxTreeBytes;

    /// <summary>If merging lacks room, only the deletes and compactions in the log can help.</summary>
    private bool HasTooManyLayers =>
        node.View.State.View.Index.Older.All.Length >= MaxLayers && !node.IsIndexDamaged
        && node.View.Problems.Find(ProblemKind.UpkeepBlocked) is null;

    /// <summary>A follower with a damaged index must not get past the snapshot that it has asked for.</summary>
    private bool AwaitsSnapshot =>
        node.View.NeedsWholeIndex && node.IsIndexDamaged && node.View.Core.Leader != node.Self
        && !node.ReportsDamagedIndex(node.View.Core.Leader);

    public void OnSliceApplied()
    {
        if (node.Store.Current.IndexFailure?.Message is not { } failure) return;
        _retryAt = context.Now + s_retryPause;
        if (failure == _loggedFailure) return;
        _loggedFailure = failure;
        node.StorageLogger.LogWarning("{Node} cannot apply its next write, and keeps trying. {Cause}", node.Name, failure);
    }
}
