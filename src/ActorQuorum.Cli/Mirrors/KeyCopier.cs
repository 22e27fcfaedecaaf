using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>Copies keys without their leases, so that none expires in the target while the mirror is stopped.</summary>
internal sealed class KeyCopier(MirrorSide source, MirrorSide target, MirrorState state, LeaseNotes notes)
{
    private const int MaxKnownLeases = 100_000;

    private static readonly TimeSpan s_reportPeriod = TimeSpan.FromSeconds(1);

    private readonly Dictionary<long, long> _ttlSeconds = [];

    /// <summary>The number of the wanted keys in the last comparison.</summary>
    public long Keys { get; private set; }

    /// <summary>An interrupted end can have left leases in the target.</summary>
    public static bool IsCopy(KeyValue wanted, KeyValue actual) => wanted.Value == actual.Value && actual.Lease == 0;

    /// <summary>Returns the source's revision, if the source still has the history that the target was copied from.</summary>
    /// <remarks>An etcd that was emptied or restored can keep its cluster id. The target may then be the only good copy.</remarks>
    public async Task<long> CheckSourceAsync()
    {
        var header = await source.ReadHeaderAsync();
        var problem = header.ClusterId != state.Source ? "is another cluster now, so it was restored or replaced"
            : header.Revision < state.Revision ? $"has gone back from revision {state.Revision} to {header.Revision}, so it has lost data"
            : state.Witness is { } witness && await source.ContradictsAsync(witness)
                ? $"has another history at revision {witness.Revision}, so it was restored or replaced"
            : null;
        return problem is null ? header.Revision : throw new CommandFailedException(
            ExitCode.Failed,
            $"the source {problem}. The target keeps its keys. To use them, add --finish --without-source. "
            + "To mirror this source, use an empty target and a new --state.");
    }

    /// <summary>Makes all keys of the target equal to those of the source, and returns the number of changes.</summary>
    /// <param name="revision">The source's revision. With zero, each page is the newest.</param>
    public async Task<long> RepairAsync(long revision)
    {
        // A lease's id can be used again, with another time.
        _ttlSeconds.Clear();
        notes.BeginRound();
        await target.TakeOverAsync();
        var wanted = source.ReadAsync(revision).Select(async (KeyValue pair, CancellationToken _) => await NoteAsync(pair));
        var changed = await target.WriteAsync(CompareAsync(wanted, target.ReadAsync(), IsCopy), notes.Flush);
        notes.EndRound();
        Console.WriteLine($"Compared {Keys} keys, and changed {changed} in the target.");
        return changed;
    }

    /// <summary>Applies the last change of each of some keys. A key's note lasts for at least as long as the target has the key.</summary>
    public async Task ApplyAsync(IReadOnlyCollection<KeyValue> changes)
    {
        foreach (var pair in changes.Where(pair => pair.Version > 0)) await NoteAsync(pair);
        var operations = changes.Select(pair => pair.Version > 0 ? Copy(pair) : MirrorSide.Delete(pair.Key));
        await target.WriteAsync(operations.ToAsyncEnumerable(), notes.Flush);
        foreach (var pair in changes.Where(pair => pair.Version == 0)) notes.Set(pair.Key, default);
    }

    /// <summary>Lists the changes that give the actual keys the wanted values.</summary>
    public async IAsyncEnumerable<RequestOp> CompareAsync(
        IAsyncEnumerable<KeyValue> wanted, IAsyncEnumerable<KeyValue> actual, Func<KeyValue, KeyValue, bool> isSame)
    {
        await using var other = actual.GetAsyncEnumerator();
        var hasOther = await other.MoveNextAsync();
        var sinceReport = Stopwatch.StartNew();
        Keys = 0;
        await foreach (var pair in wanted)
        {
            for (; hasOther && other.Current.Key.Span.SequenceCompareTo(pair.Key.Span) < 0; hasOther = await other.MoveNextAsync())
                yield return MirrorSide.Delete(other.Current.Key);
            var same = hasOther && other.Current.Key == pair.Key ? other.Current : null;
            if (same is not null) hasOther = await other.MoveNextAsync();
            if (same is null || !isSame(pair, same)) yield return Copy(pair);
            Keys++;
            if (sinceReport.Elapsed < s_reportPeriod) continue;
            Console.WriteLine($"Compared {Keys} keys so far.");
            sinceReport.Restart();
        }

        for (; hasOther; hasOther = await other.MoveNextAsync()) yield return MirrorSide.Delete(other.Current.Key);
    }

    private static RequestOp Copy(KeyValue pair) => !Horizon.IsJournal(pair.Key.Span)
        ? MirrorSide.Put(pair)
        : throw new CommandFailedException(
            ExitCode.Failed, "the source has keys of Akka.Persistence, which depend on their revisions. Move it with a snapshot instead.");

    private async ValueTask<KeyValue> NoteAsync(KeyValue pair)
    {
        if (pair.ModRevision > (state.Witness?.Revision ?? 0) && pair.Key.Length <= Witness.MaxKeyBytes) state.Witness = Witness.Of(pair);
        notes.Set(pair.Key, pair.Lease == 0 ? default : new(pair.Lease, await GetTtlAsync(pair.Lease)));
        return pair;
    }

    private async ValueTask<long> GetTtlAsync(long lease)
    {
        if (_ttlSeconds.TryGetValue(lease, out var known)) return known;
        if (_ttlSeconds.Count == MaxKnownLeases) _ttlSeconds.Clear();
        var ttlSeconds = await source.ReadTtlAsync(lease);
        if (ttlSeconds > 0) _ttlSeconds[lease] = ttlSeconds;
        return ttlSeconds;
    }
}
