using System.Text;
using ActorQuorum.Durability.Values;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.TestKit;
using ActorQuorum.TestKit.Cluster;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// Opens watches at random past revisions during a <see cref="PressureRun"/>, and checks that each delivers exactly the committed changes
/// (<see cref="LoadChanges"/>), unless its start revision has been compacted.
/// </summary>
internal sealed class PastWatchers(PressureContext context)
{
    private const string Guarantee = "WatchesMissNothing";
    private const int MaxChangesPerRead = 128;
    private const int MaxReads = 8;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_maxReadPause = TimeSpan.FromMilliseconds(200);

    private readonly LoadChanges _committed = new(context.Cluster.Invariants.Committed);

    public void Start() => context.After(context.Random.Below(s_maxPause), () =>
    {
        var node = context.Random.Pick(context.Cluster.Nodes);
        if (node.IsRunning) Open(node);
        Start();
    });

    private static LoadChange Describe(KeyVersion change) =>
        new(change.ModRevision, Encoding.UTF8.GetString(change.Key), change.IsLive ? Encoding.UTF8.GetString(change.Value.Span) : null);

    private void Open(SimulatedNode node)
    {
        // Some watches start at the compacted revision, or just before it.
        var oldest = Math.Max(1, node.CompactedRevision - 1);
        var from = oldest + context.Random.Below(context.Random.OneIn(3) ? 3 : node.Revision - oldest + 1);
        var prefix = context.Random.OneIn(2) ? LoadKeys.Prefix : $"{LoadKeys.Prefix}0/{context.Random.Below(LoadKeys.Groups):x}/";
        var options = new WatchOptions(new(Encoding.UTF8.GetBytes(prefix), Encoding.UTF8.GetBytes(prefix + '~')));
        Read(node, node.Watches.Open(options, from, static () => { }), prefix, MaxReads);
    }

    private void Read(SimulatedNode node, Watch watch, string prefix, int readsLeft)
    {
        var actors = node.Actors;
        if (ReadOnce(node, watch, prefix) != WatchState.Behind || readsLeft == 1)
        {
            watch.Dispose();
            return;
        }

        context.After(context.Random.Below(s_maxReadPause), () =>
        {
            if (node.IsRunning && node.Actors == actors) Read(node, watch, prefix, readsLeft - 1);
        });
    }

    private WatchState ReadOnce(SimulatedNode node, Watch watch, string prefix)
    {
        var first = watch.NextRevision;
        try
        {
            List<KeyVersion> changes = [];
            var state = watch.Read(changes, 1 + (int)context.Random.Below(MaxChangesPerRead), long.MaxValue);
            if (state == WatchState.Compacted) CheckCompacted(node, watch);
            else Compare(node, changes.ConvertAll(Describe), first, watch.NextRevision, prefix);
            return state;
        }
        catch (ValueUnavailableException failure)
        {
            // A read may fail on a corrupt value only if corruption was injected, and on a missing value only if its revision has been
            // compacted.
            var hasReason = failure.Problem == ValueProblem.Corrupt ? node.Values.WasCorrupted : first <= node.CompactedRevision;
            if (!hasReason) context.Report(Guarantee, $"a watch from {first} on {node.Name} fails: {failure.Message}");
            return WatchState.Closed;
        }
    }

    private void CheckCompacted(SimulatedNode node, Watch watch)
    {
        _committed.CatchUp();
        context.Count(PressureEvent.CompactedWatch);
        if (watch.NextRevision >= _committed.CompactedRevision)
            context.Report(
                Guarantee, $"{node.Name} ends a watch at {watch.NextRevision}, but only {_committed.CompactedRevision} is compacted");
    }

    private void Compare(SimulatedNode node, List<LoadChange> actual, long first, long end, string prefix)
    {
        var expected = _committed.Between(first, end).Where(change => change.Key.StartsWith(prefix, StringComparison.Ordinal)).ToList();
        var equalCount = actual.Zip(expected).TakeWhile(pair => pair.First == pair.Second).Count();
        context.Count(PressureEvent.WatchedChange, equalCount);
        if (equalCount == actual.Count && equalCount == expected.Count) return;
        var got = actual.ElementAtOrDefault(equalCount)?.ToString() ?? "nothing";
        var wanted = expected.ElementAtOrDefault(equalCount)?.ToString() ?? "nothing";
        context.Report(Guarantee, $"a watch of {prefix} from {first} on {node.Name} got {got}, but expected {wanted}");
    }
}
