using System.Runtime.CompilerServices;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Requests;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Node;

/// <summary>Returns the changes of a watch as an asynchronous sequence.</summary>
internal static class StoreWatch
{
    private const int MaxChanges = 1000;
    private const long MaxBytes = 1 << 20;

    /// <summary>If <paramref name="from"/> is 0, reads the changes after revision <paramref name="now"/>.</summary>
    public static async IAsyncEnumerable<StoreChanges> ReadAsync(
        WatchHub hub, KeyInterval keys, long from, long now, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var signal = new ChangeSignal();
        using var watch = hub.Open(new(keys), from, signal.Set, now);
        var changes = new List<KeyVersion>();
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var state = watch.Read(changes, MaxChanges, MaxBytes);
            if (state == WatchState.Compacted) throw Compacted(watch);
            if (state == WatchState.Closed)
                throw new QuorumException(QuorumError.Stopped, "the node has stopped; resume the watch on another node");
            for (var first = 0; first < changes.Count;)
            {
                var end = first + 1;
                while (end < changes.Count && changes[end].ModRevision == changes[first].ModRevision) end++;
                if (await TryLoadAsync(hub.Reader, changes[first..end], watch, cancellationToken).AnyContext() is not { } loaded)
                {
                    (watch.Next, state) = (changes[first].ModRevision, WatchState.Behind);
                    break;
                }

                yield return loaded;
                first = end;
            }

            changes.Clear();
            if (state == WatchState.UpToDate && watch.TryWait()) await signal.WaitAsync(cancellationToken).AnyContext();
        }
    }

    /// <summary>Reads the values of one revision. Returns null if they have been compacted in the meantime.</summary>
    private static async Task<StoreChanges?> TryLoadAsync(
        ValueReader reader, List<KeyVersion> changes, Watch watch, CancellationToken cancellationToken)
    {
        try
        {
            watch.ThrowIfTooLarge(changes, withPrevious: true);
            return await reader.RunAsync((changes, watch), Load, cancellationToken).ConfigureAwait(false);
        }
        catch (ValueUnavailableException failure)
        {
            return failure.Problem == ValueProblem.Gone ? null : throw new QuorumException(QuorumError.Refused, Refusal.ValueLost.Error);
        }
        catch (QuorumException tooLarge) when (tooLarge.Error == QuorumError.TooLarge)
        {
            // Every reader recovers from a compaction by reading the keys again, which is the remedy here too.
            var revision = changes[0].ModRevision;
            throw new CompactedException($"cannot watch from revision {revision}: {tooLarge.Message}", revision + 1);
        }
    }

    private static StoreChanges Load((List<KeyVersion> Changes, Watch Watch) revision) =>
        new(revision.Changes[0].ModRevision, [.. revision.Changes.Select(change => ToChange(change, revision.Watch))]);

    private static CompactedException Compacted(Watch watch)
    {
        var compacted = watch.CompactedRevision;
        return new(
            $"cannot watch from revision {watch.Next}: it has been compacted (the oldest available revision is {compacted}); "
            + "read the keys again",
            compacted);
    }

    private static StoreChange ToChange(KeyVersion change, Watch watch) =>
        new(change.Key, change.IsLive ? ToEntry(change) : null, watch.GetPrevious(change) is { } previous ? ToEntry(previous) : null);

    private static StoreEntry ToEntry(KeyVersion version) =>
        new(version.Key, version.Value, version.CreateRevision, version.ModRevision, version.Version) { Lease = version.Lease };
}
