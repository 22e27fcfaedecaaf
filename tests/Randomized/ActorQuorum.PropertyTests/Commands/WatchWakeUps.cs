using System.Text;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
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
/// Watches open, read, wait and close between writes, compactions and late turns of the dispatcher. Each must get exactly its changes,
/// never sleep through one, and end only for a reason.
/// </summary>
internal sealed class WatchWakeUps(Random random, bool hasIndexFiles, bool keepsHistory)
{
    private static readonly string[] s_keys = ["a", "aa", "ab", "b", "ba", "c"];

    private readonly ValueFixture _fixture = IndexFixture.Create();
    private readonly FakeTimeProvider _time = new();
    private readonly Queue<Action> _turns = [];
    private readonly List<Watcher> _watchers = [];
    private readonly List<Event> _events = [];
    private readonly HashSet<string> _live = [];
    private readonly HashSet<long> _skipped = [];
    private int _step;

    private Check.Invariants Invariants => field ??= new(() =>
        $"step {_step}, revision {Store.Revision}, compacted at {Store.Compacted}, {_turns.Count} pending turns, index files: "
        + $"{hasIndexFiles}, history kept: {keepsHistory}, watches: [{string.Join("; ", _watchers)}], "
        + $"latest events: [{string.Join("; ", _events.TakeLast(8))}]");

    private KeyValueStore Store => _fixture.Store;

    private WatchHub Hub => Store.Watches;

    [PropertyTest("watch-wake-ups", seeds: 8)]
    public static void A_watch_gets_exactly_its_changes_and_never_sleeps_through_one(ulong seed) =>
        new WatchWakeUps(new((int)seed), seed % 2 == 0, seed % 4 < 2).Run();

    private static Event ToEvent(KeyVersion change) => new(change.ModRevision, Encoding.UTF8.GetString(change.Key), change.IsLive);

    private void Run()
    {
        Hub.Run = _turns.Enqueue;
        if (!keepsHistory) Hub.RetainedBytes = 0;
        for (; _step < 2500; _step++)
        {
            if (_watchers.Count <= random.Next(_step % 500 < 250 ? 2 : 8)) Open();
            var watcher = random.Pick(_watchers);
            if (random.OneIn(15)) Close(watcher);
            else if (random.OneIn(6)) CheckProgress(watcher);
            else if (!watcher.IsAsleep) Read(watcher);
            if (random.OneIn(4)) Write();
            if (random.OneIn(6)) RunTurns();
            if (random.OneIn(15)) DoUpkeep();
            Invariants.RequireEqual("the hub has exactly the open watches", _watchers.Count, Hub.Count);
            var oldestHeld = _watchers.Select(next => next.Held).Append(long.MaxValue).Min();
            Invariants.RequireEqual("history is held from the oldest unexpired hold", oldestHeld, Hub.Holds.Oldest);
        }

        Hub.Stop();
        CheckAllEnd();
        for (var i = 0; i < 20; i++) Store.Compactions.FreeBatch();
        var oldest = Store.Index.History.Oldest;
        Invariants.Require("compacted history is freed once no watch is left", oldest >= Store.Compacted, oldest);
    }

    private void Open()
    {
        var key = random.Pick(s_keys);
        var range = random.Pick(StoreRange.Of(key), StoreRange.StartingWith(key), StoreRange.Between(key, random.Pick("cc", "e")));
        var options = new WatchOptions(range.Interval) { SkipsPuts = random.OneIn(6), SkipsDeletes = random.OneIn(6) };
        var from = random.OneIn(2) ? 0 : Math.Max(1, Store.Revision + random.Next(-15, 6));
        var watcher = new Watcher(from, $"{key} {new Bytes(range.Interval.RangeEnd)} {options.SkipsPuts} {options.SkipsDeletes}");
        watcher.Next = from > 0 ? from : Store.Revision + 1;
        watcher.IsLate = watcher.Next < Store.Compacted;
        watcher.Watch = Hub.Open(options, from, () => Wake(watcher));
        if (random.OneIn(5))
        {
            watcher.Held = watcher.Next - 1;
            watcher.Hold = Hub.Holds.Begin(watcher.Held, _time);
        }

        // Watches with equal options share their answers.
        foreach (var other in _watchers)
        {
            var areEqual = options.Equals(other.Watch.Options);
            Invariants.RequireEqual("equal keys and filters give equal options", watcher.Name == other.Name, areEqual, (watcher, other));
        }

        _watchers.Add(watcher);
    }

    private void Wake(Watcher watcher)
    {
        Invariants.Require("only a waiting watch is woken", watcher.IsAsleep, watcher);
        watcher.IsAsleep = false;
    }

    private void Close(Watcher watcher)
    {
        watcher.Hold?.Dispose();
        watcher.IsAsleep = false;
        for (var times = random.Next(1, 3); times > 0; times--) watcher.Watch.Dispose();
        RequireClosed(watcher);
        _watchers.Remove(watcher);
    }

    private void RequireClosed(Watcher watcher) => Invariants.RequireEqual(
        "a closed watch neither sleeps, reads nor waits", (false, WatchState.Closed, false),
        (watcher.IsAsleep, watcher.Watch.Read([], 1, 1), watcher.Watch.TryWait()), watcher);

    private void Write()
    {
        var unwatched = random.OneIn(60) ? random.Pick(300, 300, 600, 4200) : 0;
        var operations = Enumerable.Range(0, unwatched).Select(number => Txns.Put($"{number}")).ToList();
        foreach (var key in s_keys.Where(_ => random.OneIn(3)))
        {
            var isPut = _live.Add(key) || random.OneIn(2);
            if (!isPut) _live.Remove(key);
            operations.Add(isPut ? Txns.Put(key) : Txns.Delete(key));
            _events.Add(new(Store.Revision + 1, key, isPut));
        }

        Invariants.RequireEqual("a valid write succeeds", null, _fixture.Apply(Drive.Encode(Txns.Nested([.. operations])))!.Error);
    }

    private List<Event> FindUnread(Watcher watcher)
    {
        var options = watcher.Watch.Options;
        return _events.FindAll(next => next.Revision >= watcher.Next && options.Keys.Contains(Encoding.UTF8.GetBytes(next.Key))
            && !(next.IsPut ? options.SkipsPuts : options.SkipsDeletes));
    }

    private void Read(Watcher watcher)
    {
        var watch = watcher.Watch;
        var limits = random.Pick<WatchLimits>(new(1, 1000), new(1000, 1), new(1000, 1000), new(1, 1000, MaxListed: 2));
        List<KeyVersion> changes = [];
        var state = watch.TryReadInline(changes, limits) ?? watch.Read(changes, limits.MaxChanges, limits.MaxBytes, limits.MaxListed);
        var mustEnd = watcher.IsLate || _skipped.Contains(watcher.From);
        var mayEnd = !keepsHistory && watcher.Held == long.MaxValue && watcher.Next < Store.Compacted;
        if (mustEnd || (mayEnd && state == WatchState.Compacted))
        {
            Invariants.RequireEqual("a watch of lost history ends at once", (WatchState.Compacted, 0), (state, changes.Count), watcher);
            CheckCompacted(watcher, mustEnd);
            Close(watcher);
            return;
        }

        Invariants.Require("a watch ends only for a reason", state is WatchState.UpToDate or WatchState.Behind, (state, watcher));
        Invariants.Require("a read lists no more than its limit", changes.Count <= limits.MaxListed, (changes.Count, limits, watcher));
        if (changes.Count == limits.MaxListed) changes = [.. watch.Copy().ReadRevision(changes[0].ModRevision)];
        var events = changes.ConvertAll(ToEvent);
        if (limits.MaxChanges == 1 || limits.MaxBytes == 1)
            Invariants.Require("a full read has one revision", events.DistinctBy(next => next.Revision).Count() < 2, (events, watcher));
        var expected = FindUnread(watcher).FindAll(next => next.Revision < watch.NextRevision);
        Invariants.RequireEqual("a watch gets exactly its changes, in order", expected, events, watcher);
        var passed = state == WatchState.UpToDate ? Store.Revision : watcher.Next;
        Invariants.Require("a read advances, and is up to date only at the end", watch.NextRevision > passed, (state, watcher));
        watcher.Next = watch.NextRevision;
        if (state != WatchState.UpToDate) return;

        if (random.OneIn(5)) Write();
        if (random.OneIn(3)) RunTurns();
        watcher.IsAsleep = watch.TryWait();
        Invariants.Require("a watch with nothing to read can wait", watcher.IsAsleep || watcher.Next <= Store.Revision, watcher);
    }

    private void CheckCompacted(Watcher watcher, bool mustEnd)
    {
        var watch = watcher.Watch;
        var resumeAt = watch.CompactedRevision;
        var exists = resumeAt >= Store.Compacted && resumeAt <= Store.Revision && !_skipped.Contains(resumeAt);
        Invariants.Require("a compacted watch names a later revision that exists", exists && resumeAt > watcher.From, (resumeAt, watcher));
        if (mustEnd)
        {
            Invariants.RequireEqual("a compacted watch stays compacted", WatchState.Compacted, watch.GetTerminalState(), watcher);
            return;
        }

        var error = Record.Exception(() => watch.ReadRevision(watch.NextRevision).ToList());
        Invariants.Require("a running watch ends only if its history is freed", error is ValueUnavailableException, (error, watcher));
    }

    private void CheckProgress(Watcher watcher)
    {
        var progress = Hub.GetProgress(watcher.Watch);
        Invariants.RequireEqual("only a waiting watch reports progress", watcher.IsAsleep ? Store.Revision : null, progress, watcher);
        if (watcher.IsAsleep) Invariants.RequireEqual("progress never overtakes a change", [], FindUnread(watcher), watcher);
    }

    private void RunTurns()
    {
        Invariants.Require("at most one turn of the dispatcher is pending", _turns.Count < 2);
        while (_turns.TryDequeue(out var turn)) turn();
        foreach (var watcher in _watchers.Where(watcher => watcher.IsAsleep))
        {
            Invariants.RequireEqual("a watch never sleeps through a change", [], FindUnread(watcher), watcher);
            Invariants.Require("a watch from a skipped revision is woken", !_skipped.Contains(watcher.From), watcher);
            watcher.Next = Math.Max(watcher.Next, Store.Revision + 1);
        }
    }

    private void DoUpkeep()
    {
        var before = Store.Revision;
        switch (random.Next(12))
        {
            case 0:
                _fixture.Apply(SkipRevisionsCommand.Encode(new(before + 5, Fallback: 2)));
                for (var revision = before + 1; revision < Store.Revision; revision++) _skipped.Add(revision);
                break;
            case 1:
                _time.Advance(TimeSpan.FromSeconds(30));
                _watchers.ForEach(watcher => watcher.Held = long.MaxValue);
                break;
            case 2:
                Hub.SetSuspended(true);
                Open();
                CheckAllEnd();
                Hub.SetSuspended(false);
                break;
            case 3 or 4 when hasIndexFiles:
                Write();
                if (random.OneIn(2)) Store.Files.SealIndex();
                else _fixture.Flush();
                if (random.OneIn(5)) _fixture.Merge();
                break;
            default: _fixture.Apply(StringCommands.Compact(Math.Max(1, before - random.Pick(0, 0, 10)))); break;
        }
    }

    private void CheckAllEnd()
    {
        foreach (var watcher in _watchers.ToList())
        {
            RequireClosed(watcher);
            Close(watcher);
        }
    }

    private sealed record Event(long Revision, string Key, bool IsPut);

    private sealed record Watcher(long From, string Name)
    {
        public Watch Watch { get; set; } = null!;
        public IDisposable? Hold { get; set; }
        public long Held { get; set; } = long.MaxValue;
        public long Next { get; set; }
        public bool IsLate { get; set; }
        public bool IsAsleep { get; set; }

        public override string ToString() =>
            $"watch '{Name}' from {From}, next {Next} (the model) and {Watch.NextRevision} (the hub), {(IsAsleep ? "waiting" : "awake")}";
    }
}
