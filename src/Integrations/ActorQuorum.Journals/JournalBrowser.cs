using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Journals;

/// <summary>What a journal stores for one persistence ID, as shown to an operator.</summary>
/// <param name="PersistenceId">The persistence ID.</param>
/// <param name="Highest">Its highest sequence number, even if that event is deleted.</param>
/// <param name="Writes">The number of its event records, each of which holds one or more events.</param>
/// <param name="Snapshots">The number of its snapshots.</param>
internal sealed record IdSummary(string PersistenceId, long Highest, long Writes, long Snapshots);

/// <summary>
/// Lists and measures the contents of a journal in one cluster, for the operator commands. A key's kind is one letter: <c>e</c> for event
/// records, <c>s</c> for snapshots, and <c>h</c> for the head record that holds a persistence ID's highest sequence number.
/// </summary>
internal sealed class JournalBrowser(StoreReader reader, PersistenceKeys keys)
{
    /// <summary>Lists the key prefixes of all journals, with one read per journal.</summary>
    public static async IAsyncEnumerable<string> ListJournalsAsync(StoreReader reader)
    {
        var remaining = PersistenceKeys.WithPrefix(ByteString.CopyFrom(PersistenceKeys.JournalRoot));
        while (await reader.FindFirstAsync(remaining, default).AnyContext() is { } key)
        {
            // A journal's keys have the form ROOT/PREFIX/REST. After finding one, skip all other keys of that journal.
            var parts = Encoding.Latin1.GetString(key.Span).Split('/', 3);
            var isJournal = parts.Length == 3 && PersistenceKeys.IsName(parts[1]);
            remaining.Start = isJournal ? new PersistenceKeys(parts[1]).All.RangeEnd : PersistenceKeys.After(key).Memory;
            if (isJournal) yield return parts[1];
        }
    }

    /// <summary>Lists the persistence IDs that have snapshots, with one read per ID.</summary>
    public async IAsyncEnumerable<KeyName> ListSnapshotIdsAsync()
    {
        var remaining = keys.GetRange('s');
        var start = keys.Key('s').Length;
        while (await reader.FindFirstAsync(remaining, default).AnyContext() is { } key)
        {
            // A snapshot's key ends with the ID and an eight-byte sequence number.
            var id = KeyName.FromKey(key.Span[start..^sizeof(long)]);
            remaining.Start = keys.GetRange('s', id.Span).RangeEnd;
            yield return id;
        }
    }

    /// <summary>Lists the persistence IDs whose earlier events are in another cluster.</summary>
    public IAsyncEnumerable<KeyName> ListMovedIdsAsync() =>
        reader.ReadPagesAsync(keys.GetRange('h'), 1, default).SelectMany(page => page)
            .Where(IsMoved).Select(entry => keys.GetName(entry.Key));

    /// <summary>
    /// Returns the number and total size (keys plus values) of a persistence ID's keys of one kind. For event records, it counts the events
    /// in them.
    /// </summary>
    public async Task<(long Count, long SizeBytes)> MeasureAsync(char kind, KeyName id)
    {
        var count = 0L;
        var sizeBytes = 0L;
        await foreach (var page in reader.ReadPagesAsync(keys.GetRange(kind, id.Span), 1, default).AnyContext())
        {
            count += kind == 'e' ? page.Sum(entry => EventRecord.TryDecode(entry, out _)?.Events.Count ?? 0) : page.Count;
            sizeBytes += page.Sum(entry =>
                (long)entry.Key.Length + entry.Value.Length + (kind == 's' ? SnapshotManifest.Decode(entry).ChunkedBytes : 0));
        }

        return (count, sizeBytes);
    }

    private static bool IsMoved(KeyValue record)
    {
        try
        {
            return IdRecord.Decode(record).Earlier is not null;
        }
        catch (InvalidDataException)
        {
            // The corruption is reported when that persistence ID is read.
            return false;
        }
    }
}
