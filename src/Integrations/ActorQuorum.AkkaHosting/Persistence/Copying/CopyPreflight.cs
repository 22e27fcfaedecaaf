using ActorQuorum.Commands;
using Akka.Persistence.Query;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>Lists the persistence IDs for a <see cref="CopyRun"/>, and rejects a source of which it would miss IDs or tags.</summary>
internal sealed class CopyPreflight(JournalCopyOptions options, CopySide from, CopySide to, CopySource source)
{
    public async Task<HashSet<string>> ListIdsAsync()
    {
        // Read a dummy ID on both sides, so that both journals have started before any query runs.
        await from.ReadHighestAsync(CopySide.ProbePersistenceId).ConfigureAwait(false);
        await to.ReadHighestAsync(CopySide.ProbePersistenceId).ConfigureAwait(false);
        HashSet<string> ids = [.. options.PersistenceIds ?? (from.ListsAllIds ? [] : throw new ArgumentException(
            $"{from.Name} may not list persistence IDs that have only snapshots, or whose events are all deleted. "
            + "Set PersistenceIds to the IDs in its tables, or to an empty list if there are no such IDs."))];
        if (from.Queries is ICurrentPersistenceIdsQuery query)
            await foreach (var id in from.RunQuery(query.CurrentPersistenceIds()))
                ids.Add(id);

        // Add the IDs that have snapshots in the source. For an ID of over 64 bytes, ActorQuorum's snapshot keys contain only a hash, which
        // cannot be turned back into the ID. Fail unless that hash matches an ID that is already listed.
        var hashes = ids.Select(KeyName.Of).Where(name => name.IsHashed).Select(name => Convert.ToHexString(name.Span)).ToHashSet();
        await foreach (var name in (from.SnapshotIds ?? AsyncEnumerable.Empty<KeyName>()).ConfigureAwait(false))
        {
            if (name.Text is { } id) ids.Add(id);
            else if (!hashes.Contains(Convert.ToHexString(name.Span)))
                throw new ArgumentException("An ID of over 64 bytes has only snapshots, which store its hash. Add it to PersistenceIds.");
        }

        // Add the IDs that have only snapshots in the target. The source may have deleted those snapshots since the last run, and the
        // verification must report that difference.
        await foreach (var name in (to.SnapshotIds ?? AsyncEnumerable.Empty<KeyName>()).ConfigureAwait(false))
            if (name.Text is { } id && await to.ReadHighestAsync(id).ConfigureAwait(false) == 0)
                ids.Add(id);
        return ids;
    }

    /// <summary>
    /// Throws if the source has events, but may be hiding their tags. This runs before the first write, because a later run cannot add tags
    /// to the target's events.
    /// </summary>
    public async Task RequireTagsAsync(HashSet<string> ids)
    {
        if (from.IsKnownToReportTags) return;
        var hasEvents = false;
        foreach (var id in ids)
        {
            var highest = await from.ReadHighestAsync(id).ConfigureAwait(false);
            await foreach (var next in source.ReadAllAsync(id, 1, highest).ConfigureAwait(false))
            {
                if (next.Tags.Length > 0) return;
                hasEvents = true;
            }
        }

        if (!hasEvents) return;
        throw new InvalidDataException(
            $"{options.From.ReadJournal ?? from.Name} reports no tags, so the copy would lose any tags that the events have. "
            + "Set From.ReadJournal to a read journal that reports them. "
            + "If you use no tags or do not need them, add JournalCopyLosses.Tags to AcceptedLosses.");
    }
}
