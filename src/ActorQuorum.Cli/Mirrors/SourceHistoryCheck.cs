using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>
/// Stops <c>aq mirror</c> if its source has been restored or replaced, because the target may then be the only good copy of the data.
/// </summary>
/// <remarks>
/// The cluster ID is not enough to detect this, because an etcd cluster can keep its ID when it is emptied or restored. The check therefore
/// also verifies that the revision has not decreased, and that a sample key version (<see cref="VersionFingerprint"/>) and a key count
/// (<see cref="KeyCount"/>) in the state file still match the source's history.
/// </remarks>
internal sealed class SourceHistoryCheck
{
    /// <summary>
    /// How many keys to read for a truncated sample key, because one transaction can write several keys with that prefix.
    /// </summary>
    private const int MaxCandidates = 8;

    private readonly MirrorSide _source;
    private readonly MirrorState _state;
    private long _highestRevision;

    public SourceHistoryCheck(MirrorSide source, MirrorState state)
    {
        _source = source;
        _state = state;
        _highestRevision = state.Revision;
        source.CheckPageAsync = CheckAsync;
    }

    /// <summary>Checks the source's history, and returns its current revision.</summary>
    public async Task<long> CheckAsync()
    {
        if (_state.IsSourceReplaced)
            throw Stop($"was restored or replaced. If only --from was wrong, delete the last word in {_state.Path}");
        var header = await _source.ReadHeaderAsync();
        await CheckAsync(header);
        if (_state.VersionFingerprint is { } fingerprint && await ContradictsAsync(fingerprint)) throw OtherHistoryAt(fingerprint.Revision);
        if (_state.KeyCount is { } keyCount && (await _source.TryRangeAsync(MirrorSide.CountAt(keyCount.Revision)))?.Count is { } keys
            && keys != keyCount.Keys)
            throw OtherHistoryAt(keyCount.Revision);
        return header.Revision;
    }

    private static CommandFailedException Stop(string problem) => new(
        ExitCode.Failed,
        $"the source {problem}. The target keeps its keys. To use them, add --finish --without-source. "
        + "To mirror this source, use an empty target and a new --state.");

    private CommandFailedException OtherHistoryAt(long revision) =>
        StopPermanently($"has a different history at revision {revision}, so it was restored or replaced");

    /// <summary>Whether the source provably lacks the sample key version. Returns false if that cannot be determined.</summary>
    private async Task<bool> ContradictsAsync(VersionFingerprint fingerprint)
    {
        var request = new RangeRequest { Key = fingerprint.Key, Revision = fingerprint.Revision, Limit = MaxCandidates };
        var isKeyTruncated = fingerprint.Key.Length == VersionFingerprint.MaxKeyBytes;
        if (isKeyTruncated)
        {
            request.RangeEnd = KeyRange.EndOfPrefix(fingerprint.Key);
            request.MinModRevision = fingerprint.Revision;
        }

        if (await _source.TryRangeAsync(request) is { } then)
            return !then.More && !then.Kvs.Any(pair => VersionFingerprint.Of(pair) == fingerprint);

        // That revision is compacted, so the sample can be compared only if the key has not changed since.
        return !isKeyTruncated && (await _source.TryRangeAsync(new() { Key = fingerprint.Key }))?.Kvs is [var now]
            && now.ModRevision <= fingerprint.Revision && VersionFingerprint.Of(now) != fingerprint;
    }

    private async Task CheckAsync(ResponseHeader header)
    {
        if (header.ClusterId != _state.Source) throw Stop("is now a different cluster, so it was restored or replaced");
        if (header.Revision < _highestRevision)
            throw StopPermanently($"has gone back from revision {_highestRevision} to {header.Revision}, so it has lost data");
        var seenRevision = Math.Max(_highestRevision, _state.Revision);

        // A restored ActorQuorum cluster skips many revisions, so its revision does not decrease. After a jump of that size, ask the source
        // whether it has lost the revision that the mirror saw last.
        var mayHaveSkipped = seenRevision > 0 && header.Revision - seenRevision >= RollbackDetector.MinSkippedRevisions;
        if (mayHaveSkipped && await _source.HasLostAsync(seenRevision)) throw OtherHistoryAt(seenRevision);
        _highestRevision = header.Revision;
    }

    /// <summary>
    /// Records the finding in the state file, because later writes and compactions in the source would remove the evidence.
    /// </summary>
    private CommandFailedException StopPermanently(string problem)
    {
        _state.SaveSourceAsReplaced();
        return Stop(problem);
    }
}
