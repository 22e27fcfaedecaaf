using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// Stops <c>aq mirror</c> if its source may have been restored or replaced, because the target may then be the only good copy of the data.
/// </summary>
/// <remarks>
/// The cluster ID is not enough to detect this, because an etcd cluster can keep its ID when it is emptied or restored. The check therefore
/// also verifies that the revision has not decreased, and that a sample key version (<see cref="VersionFingerprint"/>) and a key count
/// (<see cref="KeyCount"/>) in the state file still match the source's history. A compaction can remove that evidence. The mirror then
/// continues only if it would neither replace a value in the target nor bring back a deleted key, or if the operator confirms the source.
/// </remarks>
/// <param name="source">The source.</param>
/// <param name="target">The target, which must have only the mirror's writes.</param>
/// <param name="state">The evidence of the history that was copied.</param>
/// <param name="isConfirmed">Whether the operator has passed <c>--continue-from</c>, which applies to the first check only.</param>
internal sealed class SourceHistoryCheck(MirrorSide source, MirrorSide target, MirrorState state, bool isConfirmed)
{
    /// <summary>
    /// How many keys to read for a truncated sample key, because one transaction can write several keys with that prefix.
    /// </summary>
    private const int MaxCandidates = 8;

    private long _highestRevision = state.Revision;
    private bool _isConfirmed = isConfirmed;

    /// <summary>Checks the source's history, and returns its current revision.</summary>
    public async Task<long> CheckAsync()
    {
        if (state.IsSourceReplaced)
            throw Stop($"was restored or replaced. If only --from was wrong, delete the word 'replaced' in {state.Path}");
        var header = await source.ReadHeaderAsync();
        await CheckAsync(header);
        var hasCopiedPuts = await HasFingerprintAsync();
        var counted = state.KeyCount is { } keyCount ? (await source.TryRangeAsync(MirrorSide.CountAt(keyCount.Revision)))?.Count : null;
        if (counted is not null && counted != state.KeyCount!.Keys) throw OtherHistoryAt(state.KeyCount.Revision);

        // All changes after the fingerprint are deletions.
        var hasCopiedDeletions = state.Revision <= (state.VersionFingerprint?.Revision ?? long.MaxValue)
            || (counted is not null && state.KeyCount!.Revision == state.Revision);
        if (_isConfirmed)
        {
            // The next comparison of all keys collects new evidence.
            if (!hasCopiedPuts) state.VersionFingerprint = null;
            _isConfirmed = false;
        }
        else if ((!hasCopiedPuts && await WouldReplaceValuesAsync()) || (!hasCopiedDeletions && await WouldUndoDeletionsAsync()))
        {
            throw CannotProve();
        }

        return header.Revision;
    }

    private static CommandFailedException Stop(string problem) => new(
        $"the source {problem}. The target keeps its keys. To use them, add --finish --without-source. "
        + "To mirror this source, use an empty target and a new --state.");

    private CommandFailedException OtherHistoryAt(long revision) =>
        StopPermanently($"has a different history at revision {revision}, so it was restored or replaced");

    private CommandFailedException CannotProve() => new(
        $"the source cannot show that it still has the changes up to revision {state.Revision}, because it was compacted or restored. "
        + $"The target keeps its keys. If the source was not restored, add --continue-from {state.Revision}. "
        + "If it was, add --finish --without-source.");

    /// <summary>Whether the source provably has the sample key version, or no key was copied yet. Fails if it provably lacks it.</summary>
    private async Task<bool> HasFingerprintAsync()
    {
        if (state.VersionFingerprint is not { } fingerprint) return true;
        var request = new RangeRequest { Key = fingerprint.Key, Limit = MaxCandidates };
        var isKeyTruncated = fingerprint.Key.Length == VersionFingerprint.MaxKeyBytes;
        if (isKeyTruncated)
        {
            request.RangeEnd = KeyRange.EndOfPrefix(fingerprint.Key);
            request.MinModRevision = request.MaxModRevision = fingerprint.Revision;
        }

        // If the sample's revision is compacted, a later revision still has the sample unless the key has changed since.
        foreach (var revision in (long[])[fingerprint.Revision, Math.Max(fingerprint.Revision, state.Revision), 0])
        {
            request.Revision = revision;
            if (await source.TryRangeAsync(request) is not { } found) continue;
            if (found.Kvs.Any(pair => VersionFingerprint.Of(pair) == fingerprint)) return true;
            var isContradicted = revision == fingerprint.Revision
                ? !found.More
                : !isKeyTruncated && found.Kvs is [var later] && later.ModRevision <= fingerprint.Revision;
            return isContradicted ? throw OtherHistoryAt(fingerprint.Revision) : false;
        }

        return false;
    }

    /// <summary>Whether the target has a value that the source lacks at the copied revision, or now if that is compacted.</summary>
    private async Task<bool> WouldReplaceValuesAsync()
    {
        var revision = await source.TryRangeAsync(MirrorSide.CountAt(state.Revision)) is null ? 0 : state.Revision;
        return await SortedKeys.JoinAsync(source.ReadAsync(revision), target.ReadAsync())
            .AnyAsync(pair => pair.Right is not null && pair.Right.Value != pair.Left?.Value);
    }

    /// <summary>
    /// Whether the source has a key that the target lacks, although the key is older than the copied revision. That is normal only while
    /// a comparison of all keys is incomplete.
    /// </summary>
    private async Task<bool> WouldUndoDeletionsAsync() => state.IsComplete
        && await SortedKeys.JoinAsync(source.ReadAsync(keysOnly: true), target.ReadAsync(keysOnly: true))
            .AnyAsync(pair => pair.Right is null && pair.Left!.CreateRevision <= state.Revision);

    /// <summary>
    /// Checks the source after each page of keys, because it can be restored while a read is being retried. etcd's recommended restore
    /// skips revisions and compacts, so a sample that has vanished after such a jump is enough to stop.
    /// </summary>
    public async Task CheckPageAsync(ResponseHeader header)
    {
        var hasJumped = header.Revision - _highestRevision >= RollbackDetector.MinSkippedRevisions;
        await CheckAsync(header);
        if (!await HasFingerprintAsync() && hasJumped) throw CannotProve();
    }

    private async Task CheckAsync(ResponseHeader header)
    {
        if (header.ClusterId != state.Source) throw Stop("is now a different cluster, so it was restored or replaced");
        if (header.Revision < _highestRevision)
            throw StopPermanently($"has gone back from revision {_highestRevision} to {header.Revision}, so it has lost data");
        var seenRevision = Math.Max(_highestRevision, state.Revision);

        // A restored ActorQuorum cluster skips many revisions, so its revision does not decrease. After a jump of that size, ask the source
        // whether it has lost the revision that the mirror saw last.
        var mayHaveSkipped = seenRevision > 0 && header.Revision - seenRevision >= RollbackDetector.MinSkippedRevisions;
        if (mayHaveSkipped && await source.HasLostAsync(seenRevision)) throw OtherHistoryAt(seenRevision);
        _highestRevision = header.Revision;
    }

    /// <summary>
    /// Records the finding in the state file, because later writes and compactions in the source would remove the evidence.
    /// </summary>
    private CommandFailedException StopPermanently(string problem)
    {
        state.SaveSourceAsReplaced();
        return Stop(problem);
    }
}
