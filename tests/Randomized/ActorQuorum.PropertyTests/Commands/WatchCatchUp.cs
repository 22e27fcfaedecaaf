using System.Text;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Responses;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// Watches read long histories from memory and from files, while reads restart, lose their file or meet a compaction. Each event must
/// arrive once, with its value and its previous value.
/// </summary>
internal sealed class WatchCatchUp(Random random, bool hasIndexFiles)
{
    private const int MaxLoadedBytes = 40_000;

    private readonly ValueFixture _fixture = new(ValueFixture.Options with { CacheBytes = random.Pick(0, 4 << 20), BlockBytes = 512 });
    private readonly SortedDictionary<string, string> _values = new(StringComparer.Ordinal);
    private readonly List<Seen> _events = [];
    private readonly HashSet<Seen> _superseded = [];

    private KeyValueStore Store => _fixture.Store;

    private WatchHub Hub => Store.Watches;

    [PropertyTest("watch-catch-up", seeds: 4)]
    public static void A_lagging_watch_gets_each_event_once_with_its_previous_value(ulong seed) =>
        new WatchCatchUp(new((int)seed), seed % 2 == 0).Run();

    private void Run()
    {
        Hub.Run = turn => turn();
        Hub.RetainedBytes = 0;
        Hub.Reader = new(_fixture.Values, new FakeTimeProvider(), TimeSpan.FromSeconds(1)) { Lanes = null };
        for (var round = 0; round < 30; round++)
        {
            var earlier = Store.View.Keys;
            for (var left = random.Next(1, 10); left > 0; left--) WriteWhileWaiting();
            if (hasIndexFiles && random.OneIn(2)) random.Pick<Action>(Store.Files.SealIndex, () => _fixture.Flush())();
            if (random.OneIn(3)) Hub.Published = earlier;
            for (var i = 0; i < 3; i++) CatchUp();
        }
    }

    private WatchOptions PickOptions() =>
        new(random.Pick(StoreRange.All, StoreRange.StartingWith("w"), StoreRange.Of("w1"), StoreRange.Between("w0", "w2")).Interval)
        {
            SkipsPuts = random.OneIn(4), SkipsDeletes = random.OneIn(4), SkipsPrevious = random.OneIn(3),
        };

    private List<Seen> FindEvents(WatchOptions options, long from, long end) => _events.FindAll(next =>
        next.Revision >= from && next.Revision < end && options.Keys.Contains(Encoding.UTF8.GetBytes(next.Key))
        && !(next.Value is null ? options.SkipsDeletes : options.SkipsPuts));

    private void WriteWhileWaiting()
    {
        var isWoken = false;
        using var watch = Hub.Open(PickOptions(), 0, () => isWoken = true);
        var from = watch.NextRevision;
        watch.TryWait().ShouldBeTrue();
        Write();
        if (watch.Options is { SkipsPuts: true, SkipsDeletes: true }) return;
        isWoken.ShouldBe(FindEvents(watch.Options, from, long.MaxValue).Count > 0);
    }

    /// <summary>As in etcd, a txn may put a key that one of its open-ended deletes covers.</summary>
    private void Write()
    {
        var revision = Store.Revision + 1;
        var others = random.OneIn(5) ? random.Pick(100, 150, hasIndexFiles ? 270 : 600) : 0;
        var keys = Enumerable.Range(0, others).Select(number => $"n{number}").Concat(random.Few(2, () => $"w{random.Next(4)}").Distinct());
        var operations = keys.Select(key => Txns.Put(key, $"{revision}")).ToList();
        if (random.OneIn(3)) operations.Insert(random.Next(others, operations.Count + 1), Txns.Delete($"w{random.Next(4)}", Txns.ToTheEnd));
        Dictionary<string, string?> before = [];
        List<Seen> events = [];
        foreach (var operation in operations)
        {
            var start = (operation.RequestPut?.Key ?? operation.RequestDeleteRange.Key).ToStringUtf8();
            var value = operation.RequestPut?.Value.ToStringUtf8();
            foreach (var key in value is null ? _values.Keys.Where(key => string.CompareOrdinal(key, start) >= 0).ToList() : [start])
            {
                before.TryAdd(key, _values.GetValueOrDefault(key));
                if (key[0] == 'w')
                    _superseded.UnionWith(events.Where(next => next.Key == key).Select(next => next with { Previous = null }));
                events.Add(new(revision, key, value, before[key]));
                if (value is null) _values.Remove(key);
                else _values[key] = value;
            }
        }

        _events.AddRange(events.OrderBy(next => next.Key, StringComparer.Ordinal));
        _fixture.Apply(Drive.Encode(Txns.Nested([.. operations])))!.Error.ShouldBeNull();
    }

    private void CatchUp()
    {
        var from = Math.Max(Math.Max(1, Store.Compacted), Store.Revision - random.Next(25));
        using var watch = Hub.Open(PickOptions(), from, static () => { });
        CheckLimits(watch);
        Compare(watch, watch.ReadRevision(from), from, from + 1);
        for (var state = WatchState.Behind; state == WatchState.Behind; from = watch.NextRevision)
        {
            List<KeyVersion> changes = [];
            var limits = new WatchLimits(random.Pick(3, 5000, 5000), long.MaxValue);
            var read = Drive.Interrupt(() => watch.ReadAsync(changes, limits, default).AsTask(), random.Next(600), Disturb);
            state = read.GetAwaiter().GetResult();
            Compare(watch, changes, from, watch.NextRevision);
            if (state == WatchState.Compacted) watch.NextRevision.ShouldBeLessThan(Store.Compacted);
            else if (state != WatchState.Behind) (state, watch.NextRevision).ShouldBe((WatchState.UpToDate, Store.Revision + 1));
        }
    }

    private void Disturb()
    {
        var problem = random.Pick(ValueProblem.Corrupt, ValueProblem.Deleted);
        if (random.OneIn(4)) _fixture.Apply(StringCommands.Compact(Store.Revision - random.Next(5)));
        else throw new ValueUnavailableException(problem, KeyVersion.Put([1], null, 1, default), "");
    }

    /// <summary>Only changes from files take memory. Many changes never occupy the shared thread.</summary>
    private void CheckLimits(Watch watch)
    {
        List<KeyVersion> changes = [];
        var state = watch.Copy().TryReadInline(changes, new(int.MaxValue, long.MaxValue));
        changes.Count.ShouldBeLessThanOrEqualTo(state is null ? 0 : ReadMeter.SharedSteps);
        var stored = FindEvents(watch.Options, watch.NextRevision, Store.Index.History.Start + 1).Count;
        Hub.MaxLoadedBytes = MaxLoadedBytes;
        var error = Record.Exception(() => watch.Copy().Read([], int.MaxValue, long.MaxValue));
        Hub.MaxLoadedBytes = long.MaxValue;
        if (stored < MaxLoadedBytes / 600) error.ShouldBeNull();
        if (stored > MaxLoadedBytes / 300) error.ShouldBeOfType<QuorumException>();
    }

    private void Compare(Watch watch, IEnumerable<KeyVersion> changes, long from, long end)
    {
        var actual = changes
            .Select(change => WatchResponse.Parser.ParseFrom(WatchEventEncoder.Encode(change, watch.GetPrevious(change))).Events[0])
            .Select(next => new Seen(
                next.Kv.ModRevision,
                next.Kv.Key.ToStringUtf8(),
                next.Type == default ? next.Kv.Value.ToStringUtf8() : null,
                next.PrevKv?.Value.ToStringUtf8()))
            .Select(KeepPromised).Where(IsKept).ToList();
        var expected = FindEvents(watch.Options, from, end).ConvertAll(KeepPromised).FindAll(IsKept);
        if (!actual.SequenceEqual(expected)) Check.Equal(expected, actual);

        // Of its own revision, a compaction keeps only the last change of each key.
        bool IsKept(Seen next) => next.Revision > Store.Compacted || !_superseded.Contains(next);

        Seen KeepPromised(Seen next) =>
            watch.Options.SkipsPrevious || next.Revision <= Store.Compacted ? next with { Previous = null } : next;
    }

    private sealed record Seen(long Revision, string Key, string? Value, string? Previous);
}
