using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Journals.PersistenceIds;

/// <summary>
/// Scans all journal indexes of a cluster during an erasure (the permanent removal of a persistence ID), and deletes that ID's orphaned
/// entries, which no event record points to.
/// </summary>
/// <remarks>
/// One index key can hold the entries of several IDs, and its name contains one of those IDs. Below feature level 9, a delete could remove
/// that ID's entry but keep the key's name. Such a name may reveal an ID that was erased earlier, so the scan also renames every key that
/// no longer holds the entry that it is named after.
/// </remarks>
internal sealed class OrphanedIndexEntryEraser(JournalClusterClient cluster, KeyName erased)
{
    private const int FirstPageKeys = 32;

    private readonly PersistenceKeys _keys = cluster.Keys;

    /// <summary>Scans the index of all events and the tag indexes.</summary>
    /// <param name="revision">Entries created after this revision are kept, because the persistence ID may have been reused.</param>
    /// <param name="cancellationToken">Cancels the scan.</param>
    public async Task EraseAsync(long revision, CancellationToken cancellationToken)
    {
        var deleter = new EventDeleter(
            cluster.Store, _keys, (batch, _) => cluster.Store.ExecuteAsync(CommandKind.DeleteEvents, batch!.Encode(), cancellationToken));

        // The key kind 't' covers the indexes of all tags.
        foreach (var start in new[] { _keys.AllIndex, _keys.Key('t') })
        {
            var pages = cluster.Reader.ReadPagesAsync(PersistenceKeys.WithPrefix(start), FirstPageKeys, cancellationToken);
            await foreach (var page in pages.AnyContext())
            {
                var found = page.Where(stored => stored.CreateRevision <= revision).SelectMany(FindEntries);
                foreach (var entries in found.GroupBy(orphan => new Bytes(orphan.Id.Memory), orphan => orphan.Entry))
                    await deleter.FlushAsync(new(_keys, new(entries.Key.Memory), [.. entries])).AnyContext();
            }
        }
    }

    /// <summary>Returns the entries to delete from one index key. An empty (default) tag stands for the index of all events.</summary>
    private IEnumerable<(KeyName Id, DeletedEntry Entry)> FindEntries(KeyValue stored)
    {
        var isTagged = !stored.Key.Span.StartsWith(_keys.AllIndex.Span);
        var tag = isTagged ? KeyName.AtStartOf(stored.Key.Memory[_keys.AllIndex.Length..]) : default;
        var index = _keys.Index(tag);
        var epoch = PersistenceKeys.GetEpoch(index, stored.Key);
        var entries = SharedIndexEntry.Read(index, stored);
        var name = SharedIndexEntry.ReadName(index, stored);
        var unwanted = entries.FindAll(entry => entry.Id.Span.SequenceEqual(erased.Span));

        // Deleting the entry that a key is named after makes the cluster rename the key, even if that entry is already gone.
        if (!entries.Exists(entry => entry.RefersTo(name.Id, name.LastSequenceNr))) unwanted.Add(name);
        return unwanted.Select(entry => (entry.Id, new DeletedEntry(tag, epoch, entry.Revision, entry.LastSequenceNr)));
    }
}
