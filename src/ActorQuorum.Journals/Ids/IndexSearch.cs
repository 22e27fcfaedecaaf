using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Ids;

/// <summary>
/// Reads all index keys of a cluster, and deletes the entries of an erased id that no record leads to. It also renames the shared keys
/// that deletes below feature level 9 have left with the name of a deleted entry, whatever its id. That id may have been erased earlier.
/// </summary>
internal sealed class IndexSearch(JournalPart part, KeyName erased)
{
    private const int FirstPageKeys = 32;

    private readonly PersistenceKeys _keys = part.Keys;

    /// <param name="revision">Later entries stay, because the id can begin again.</param>
    /// <param name="cancellationToken">Stops the search.</param>
    public async Task EraseAsync(long revision, CancellationToken cancellationToken)
    {
        var deleter = new EventDeleter(part.Other, _keys);
        foreach (var start in new[] { _keys.AllIndex, _keys.Key('t') })
        {
            var pages = new StoreReader(part.Other).ReadPagesAsync(PersistenceKeys.WithPrefix(start), FirstPageKeys, cancellationToken);
            await foreach (var page in pages.AnyContext())
            {
                var found = page.Where(stored => stored.CreateRevision <= revision).SelectMany(FindEntries);
                foreach (var entries in found.GroupBy(next => new Bytes(next.Id.Memory), next => next.Entry))
                    await deleter.FlushAsync(new(_keys, new(entries.Key.Memory), [.. entries]), cancellationToken).AnyContext();
            }
        }
    }

    private IEnumerable<(KeyName Id, DeletedEntry Entry)> FindEntries(KeyValue stored)
    {
        var isTagged = !stored.Key.Span.StartsWith(_keys.AllIndex.Span);
        var tag = isTagged ? KeyName.AtStartOf(stored.Key.Memory[_keys.AllIndex.Length..]) : default;
        var index = _keys.Index(tag);
        var epoch = PersistenceKeys.GetEpoch(index, stored.Key);
        var entries = SharedEntry.Read(index, stored);
        var name = SharedEntry.ReadName(index, stored);
        var unwanted = entries.FindAll(entry => entry.Id.Span.SequenceEqual(erased.Span));
        if (!entries.Exists(entry => entry.Names(name.Id, name.LastSequenceNr))) unwanted.Add(name);
        return unwanted.Select(entry => (entry.Id, new DeletedEntry(tag, epoch, entry.Revision, entry.LastSequenceNr)));
    }
}
