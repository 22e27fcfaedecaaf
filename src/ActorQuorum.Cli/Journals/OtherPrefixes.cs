using ActorQuorum.Cli.Invocation;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Stores;

namespace ActorQuorum.Cli.Journals;

/// <summary>
/// Finds the other Akka.Persistence journals and snapshot stores (key prefixes) in a cluster, so that <c>aq journal</c> commands can warn
/// about data that they would miss. The result is only a hint, because other users can write those keys.
/// </summary>
internal static class OtherPrefixes
{
    private const int MaxPrefixes = 100;

    /// <summary>Lists the key prefixes other than <paramref name="own"/>. The list is empty if the user lacks permission.</summary>
    public static async Task<List<PersistenceKeys>> ListAsync(QuorumStore store, PersistenceKeys own)
    {
        try
        {
            var prefixes = await JournalBrowser.ListJournalsAsync(new(store)).Take(MaxPrefixes).ToListAsync();
            return [.. prefixes.Where(prefix => prefix != own.Prefix).Select(prefix => new PersistenceKeys(prefix))];
        }
        catch (QuorumException)
        {
            return [];
        }
    }

    /// <summary>Warns if the journal's snapshots are stored under a key prefix that the command was not given.</summary>
    public static async Task WarnOfSnapshotsAsync(QuorumStore store, PersistenceKeys journal, PersistenceKeys? given)
    {
        foreach (var other in (await ListAsync(store, journal)).Where(other => other.Prefix != given?.Prefix))
        {
            // Snapshots are stored under the key segment 's', and each one names its journal.
            var first = PersistenceKeys.WithPrefix(other.Key('s')).ToRequest(limit: 1);
            try
            {
                var (found, _) = await store.RangeAsync(first, CancellationToken.None);
                if (found.Kvs is not [var stored] || SnapshotManifest.Decode(stored).Journal != journal.Prefix) continue;
                ErrorLine.Write(
                    $"This journal has snapshots under the key prefix '{other.Prefix}', which this command leaves out. "
                    + $"Run it with --snapshot-prefix {other.Prefix}.");
            }
            catch (Exception e) when (e is QuorumException or InvalidDataException)
            {
                // The prefix is not readable by this user, or holds other data.
            }
        }
    }
}
