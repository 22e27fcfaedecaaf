using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Reads the source of a <see cref="JournalCopy"/> while leaving out the items in <see cref="JournalCopyOptions.Skip"/>. It splits each
/// read around the skipped sequence numbers instead of filtering the results, because a skipped item may be unreadable.
/// </summary>
/// <param name="side">The plugins.</param>
/// <param name="skipped">The items to leave out.</param>
/// <param name="systems">The actor systems of the plugins.</param>
internal sealed class CopySource(CopySide side, IReadOnlyCollection<JournalItem> skipped, CopySystems systems)
{
    private readonly ILookup<(string Id, bool IsSnapshot), long> _skipped =
        skipped.OrderBy(item => item.SequenceNr).ToLookup(item => (item.PersistenceId, item.IsSnapshot), item => item.SequenceNr);

    public bool SkipsEvent(string id, long sequenceNr) => _skipped[(id, false)].Contains(sequenceNr);

    /// <summary>Whether all events between two inclusive sequence numbers are skipped.</summary>
    public bool SkipsEvents(string id, long from, long to) =>
        _skipped[(id, false)].Count(number => number >= from && number <= to) == to - from + 1;

    /// <summary>Returns the skipped items that exist in the source. An unreadable item counts as existing.</summary>
    public async Task<List<JournalItem>> FindSkippedAsync()
    {
        List<JournalItem> found = [];
        foreach (var item in skipped)
            if (await ExistsAsync(item).ConfigureAwait(false))
                found.Add(item);
        return found;
    }

    /// <summary>Returns the next page of events, which is empty only at the end.</summary>
    public async Task<List<CopiedEvent>> ReadAsync(string id, long from, long to)
    {
        foreach (var end in _skipped[(id, false)].Where(number => number >= from && number <= to).Select(number => number - 1).Append(to))
        {
            var page = from <= end ? await side.ReadAsync(id, from, end).ConfigureAwait(false) : [];
            if (page.Count > 0) return page;

            // Continue after the skipped event, which is end + 1.
            from = end + 2;
        }

        return [];
    }

    public async IAsyncEnumerable<CopiedEvent> ReadAllAsync(string id, long from, long to)
    {
        while (from <= to && await ReadAsync(id, from, to).ConfigureAwait(false) is [.., var last] page)
        {
            foreach (var next in page) yield return next;
            from = last.Event.SequenceNr + 1;
        }
    }

    /// <summary>Returns the newest snapshot up to a sequence number, or null.</summary>
    public async Task<SelectedSnapshot?> LoadAsync(string id, long to)
    {
        foreach (var below in _skipped[(id, true)].Where(number => number <= to).Reverse().Append(-1))
        {
            if (await side.LoadAsync(id, to, from: below + 1).ConfigureAwait(false) is { } snapshot) return snapshot;
            to = below - 1;
        }

        return null;
    }

    private async Task<bool> ExistsAsync(JournalItem item)
    {
        var (id, number, isSnapshot) = item;
        try
        {
            return isSnapshot
                ? await side.LoadAsync(id, number, number).ConfigureAwait(false) is not null
                : (await side.ReadAsync(id, number, number).ConfigureAwait(false)).Count > 0;
        }
        catch (Exception e) when (e is InvalidDataException or UnreadableEventException && !IsFixedByRestart(e, item))
        {
            return true;
        }
    }

    /// <summary>
    /// Whether the error is only an unknown serializer ID while raw bytes are copied (in an auxiliary actor system instead of the
    /// caller's). The item is not unreadable then, because <see cref="JournalCopy"/> adds that ID and restarts.
    /// </summary>
    private bool IsFixedByRestart(Exception error, JournalItem item) =>
        systems.Of(item) != systems.Caller && RawPayloadSystem.FindUnknownId(error) is not null;
}
