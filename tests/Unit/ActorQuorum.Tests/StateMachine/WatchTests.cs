using System.Buffers;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Watches;
using static ActorQuorum.Tests.StateMachine.Transactions.Txns;

namespace ActorQuorum.Tests.StateMachine;

public sealed class WatchTests
{
    private static readonly string[] s_keys = ["a", "a/1", "a/2", "a0", "b", "c"];
    private static readonly (string Key, string End)[] s_ranges =
        [("a", ""), ("a/1", ""), ("a/", "a0"), ("a", "b"), ("a/", "b"), ("a/1", "a3"), ("\0", "\0"), ("b", "\0"), ("x", "")];

    private readonly KeyValueStore _store = new();
    private readonly Queue<Action> _scheduled = new();

    public WatchTests() => _store.Watches.Run = _scheduled.Enqueue;

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(1)]
    public void Every_change_is_read_once_and_in_order(int firstSeed)
    {
        for (var seed = firstSeed; seed < firstSeed + 300; seed++) new RandomRun(seed).Execute();
    }

    [Fact]
    public void A_watch_without_deletes_is_woken_by_a_put_that_its_txn_deletes()
    {
        var woken = 0;
        using var watch = _store.Watches.Open(new(new(Latin("a"), default)) { SkipsDeletes = true }, 0, () => woken++);
        watch.TryWait().ShouldBeTrue();
        Apply(Do(Put("a", "1"), Delete("a", ToTheEnd)));
        woken.ShouldBe(1);
        Read(watch).ShouldBe(["2 a=1"]);
    }

    [Fact]
    public void A_watch_is_woken_only_if_its_keys_change()
    {
        var woken = 0;
        using var watch = _store.Watches.Open(new(new(Latin("a/"), Latin("a0"))) { SkipsDeletes = true }, 0, () => woken++);
        Read(watch).ShouldBeEmpty();
        watch.TryWait().ShouldBeTrue();
        Apply(Do(Put("b"), Put("a")));
        Apply(Do(Put("a0")));
        woken.ShouldBe(0);
        Apply(Do(Put("a/1", "1")));
        woken.ShouldBe(1);
        Apply(Do(Put("a/2", "2")));
        woken.ShouldBe(1, "the watch is no longer waiting");
        Read(watch).ShouldBe(["4 a/1=1", "5 a/2=2"]);
        watch.TryWait().ShouldBeTrue();
        Apply(Do(Delete("a/1")));
        woken.ShouldBe(1, "the watch skips deletes");
        _store.Watches.GetProgress(watch).ShouldBe(6);
    }

    [Fact]
    public void A_change_between_reading_and_waiting_is_not_missed()
    {
        var woken = 0;
        using var other = _store.Watches.Open(new(new(Latin("b"), default)), 0, () => { });
        other.TryWait().ShouldBeTrue();
        using var watch = _store.Watches.Open(new(new(Latin("a"), default)), 0, () => woken++);
        Read(watch).ShouldBeEmpty();
        Apply(Do(Put("a")));
        watch.TryWait().ShouldBeFalse("the change was dispatched before the watch started waiting");
        Read(watch).ShouldBe(["2 a=v"]);

        _store.Apply(1, Command.Encode(CommandKind.Txn, Do(Put("a"))));
        watch.TryWait().ShouldBeTrue();
        RunScheduled();
        woken.ShouldBe(1, "the change was not announced before the watch waited");
        Read(watch).ShouldBe(["3 a=v"]);
    }

    [Fact]
    public void A_watch_can_start_at_a_future_revision()
    {
        var woken = 0;
        using var watch = _store.Watches.Open(new(new(Latin("a"), default)), 4, () => woken++);
        Read(watch).ShouldBeEmpty();
        watch.TryWait().ShouldBeTrue();
        Apply(Do(Put("a", "2")));
        Apply(Do(Put("a", "3")));
        woken.ShouldBe(0);
        Apply(Do(Put("a", "4")));
        woken.ShouldBe(1);
        Read(watch).ShouldBe(["4 a=4"]);
    }

    [Fact]
    public void A_compaction_cancels_only_a_watch_that_is_far_behind()
    {
        _store.Watches.RetainedBytes = 1000;
        using var old = _store.Watches.Open(new(new(Latin("a"), default)), 2, () => { });
        for (var i = 2; i <= 3000; i++) Apply(Do(Put("a", $"{i}")));
        using var recent = _store.Watches.Open(new(new(Latin("a"), default)), 2900, () => { });
        Compact(3000);
        Read(recent).Count.ShouldBe(101);
        old.Read([], 1, 1).ShouldBe(WatchState.Compacted);
        old.CompactedRevision.ShouldBe(3000);

        using var late = _store.Watches.Open(new(new(Latin("a"), default)), 2999, () => { });
        late.Read([], 1, 1).ShouldBe(WatchState.Compacted, "a new watch cannot start before the compacted revision");
        using var first = _store.Watches.Open(new(new(Latin("a"), default)), 3000, () => { });
        Read(first).ShouldBe(["3000 a=3000"]);
    }

    [Fact]
    public void A_compaction_does_not_wait_until_all_changes_are_dispatched()
    {
        _store.Watches.RetainedBytes = 1000;
        var woken = 0;
        using var watch = _store.Watches.Open(new(new(Latin("b"), default)), 0, () => woken++);
        watch.TryWait().ShouldBeTrue();
        for (var i = 2; i <= 3000; i++) _store.Apply(1, Command.Encode(CommandKind.Txn, Do(Put("a"))));
        _store.NotifyPublished();
        Compact(3000);
        _store.Watches.Source.History.Oldest.ShouldBeGreaterThan(1000);
        RunScheduled();
        woken.ShouldBe(1);
        watch.Read([], 1, 1).ShouldBe(WatchState.Compacted);
    }

    [Fact]
    public void A_compaction_keeps_recent_changes_for_open_watches()
    {
        for (var i = 2; i <= 100_000; i++) _store.Apply(1, Command.Encode(CommandKind.Txn, Do(Put("a"))));
        using var watch = _store.Watches.Open(new(new(Latin("a"), default)), 50_000, () => { });
        Compact(100_000);
        Read(watch).Count.ShouldBe(50_001);
    }

    [Fact]
    public void A_change_costs_the_same_with_many_watched_prefixes()
    {
        var woken = 0;
        ObservedBytes[] prefixes = [.. Enumerable.Range(0, 1000).Select(i => new ObservedBytes(Latin($"{i:D6}/")))];
        for (var i = 0; i < prefixes.Length; i++)
            _store.Watches.Open(new(new(prefixes[i].Memory, Latin($"{i:D6}0"))), 0, () => woken++).TryWait().ShouldBeTrue();
        foreach (var prefix in prefixes) prefix.WasRead = false;

        Apply(Do(Put("000007/a")));

        woken.ShouldBe(1);
        prefixes.Count(prefix => prefix.WasRead).ShouldBeInRange(1, 10, "only prefixes with the same hash code are compared");
    }

    [Fact]
    public void Without_watches_a_compaction_keeps_nothing_for_them()
    {
        _store.Watches.Open(new(new(Latin("a"), default)), 2, () => { }).Dispose();
        for (var i = 2; i <= 100; i++) Apply(Do(Put("a", $"{i}")));
        Compact(100);
        Apply(Do(Put("b")));
        _store.Index.Current.All().First().Newest.Older!.Older.ShouldBeNull();
    }

    [Fact]
    public async Task Readers_on_other_threads_miss_nothing()
    {
        const int Puts = 30_000;
        const int Readers = 8;
        _store.Watches.Run = null;
        var readers = Enumerable.Range(0, Readers).Select(number => ReadAllAsync(number % 4, Puts)).ToArray();
        for (var i = 0; i < Puts; i++)
        {
            _store.Apply(1, Command.Encode(CommandKind.Put, new PutRequest { Key = Bytes($"k{i % 4}"), Value = Bytes($"{i}") }));
            if (i % 3 == 0 || i == Puts - 1) _store.NotifyPublished();
            if (i % 5000 == 4999) _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = i - 4500 }));

            // Let the readers catch up, because a compaction would cancel watches that are too far behind.
            while (i % 1000 == 999 && _store.Watches.Count > 0 && readers.Any(reader => !reader.IsCompleted)
                && _readerProgress.Min() < i - 3000)
                await Task.Yield();
        }

        await Task.WhenAll(readers).InTime();
        _store.Watches.Count.ShouldBe(0);
    }

    private readonly long[] _readerProgress = new long[8];
    private int _readers;

    private Task ReadAllAsync(int key, int puts)
    {
        var readerIndex = _readers++;
        var woken = new SemaphoreSlim(0);
        var watch = _store.Watches.Open(new(new(Latin($"k{key}"), default)), 0, () => woken.Release());
        return Task.Run(async () =>
        {
            using var end = watch;
            var changes = new List<KeyVersion>();
            for (var expected = key; expected < puts;)
            {
                var state = watch.Read(changes, 10, 1 << 20);
                state.ShouldBeOneOf(WatchState.UpToDate, WatchState.Behind);
                foreach (var change in changes)
                {
                    Encoding.ASCII.GetString(change.Value.Span).ShouldBe($"{expected}");
                    expected += 4;
                }

                changes.Clear();
                Volatile.Write(ref _readerProgress[readerIndex], expected >= puts ? long.MaxValue : expected);
                if (expected < puts && state == WatchState.UpToDate && watch.TryWait()) await woken.WaitAsync().InTime();
            }
        });
    }

    private static byte[] Latin(string text) => Encoding.Latin1.GetBytes(text);

    private static List<string> Read(Watch watch)
    {
        var changes = new List<KeyVersion>();
        watch.Read(changes, int.MaxValue, long.MaxValue).ShouldBe(WatchState.UpToDate);
        return [.. changes.Select(FormatChange)];
    }

    private static string FormatChange(KeyVersion change) =>
        $"{change.ModRevision} {Encoding.Latin1.GetString(change.Key)}"
        + (change.IsLive ? "=" + Encoding.Latin1.GetString(change.Value.Span) : " deleted");

    private void Apply(TxnRequest txn)
    {
        _store.Apply(1, Command.Encode(CommandKind.Txn, txn)).IsSuccess.ShouldBeTrue();
        _store.NotifyPublished();
        RunScheduled();
    }

    private void Compact(long revision) =>
        _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision })).IsSuccess.ShouldBeTrue();

    private void RunScheduled()
    {
        while (_scheduled.TryDequeue(out var action)) action();
    }

    private sealed class ObservedBytes(byte[] bytes) : MemoryManager<byte>
    {
        public bool WasRead { get; set; }

        public override Span<byte> GetSpan()
        {
            WasRead = true;
            return bytes;
        }

        public override MemoryHandle Pin(int elementIndex = 0) => throw new NotSupportedException();

        public override void Unpin() => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
        }
    }

    /// <summary>
    /// Runs random operations on a store and its watches. The expected changes are computed by comparing the store's contents
    /// before and after each write.
    /// </summary>
    private sealed class RandomRun(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly KeyValueStore _store = new();
        private readonly Queue<Action> _scheduled = new();
        private readonly List<(long Revision, string Key, string Text)> _expected = [];
        private readonly List<Reader> _readers = [];
        private Dictionary<string, (long Revision, string Value)> _content = [];

        public void Execute()
        {
            _store.Watches.Run = _scheduled.Enqueue;
            for (var step = 0; step < 300; step++) Step();
            _store.NotifyPublished();
            while (_scheduled.TryDequeue(out var action)) action();
            foreach (var reader in _readers)
            {
                while (reader.CanRead) reader.Read(this, _store);
                reader.Changes.ShouldBe(reader.FilterExpected(_expected), $"seed {seed}: {reader}");
            }
        }

        private void Step()
        {
            switch (_random.Next(10))
            {
                case 0: Open(); break;
                case 1: _store.NotifyPublished(); break;
                case 2: if (_scheduled.TryDequeue(out var action)) action(); break;
                case 3 or 4: if (_readers.Count > 0) _readers[_random.Next(_readers.Count)].Read(this, _store); break;
                case 5: if (_random.Next(8) == 0) Compact(); break;
                case 6: if (_random.Next(8) == 0) Install(); break;
                default: Write(); break;
            }
        }

        private void Open()
        {
            var (key, end) = s_ranges[_random.Next(s_ranges.Length)];
            var from = _random.Next(3) == 0 ? 0 : Math.Max(1, _store.Revision + _random.Next(-20, 4));
            var reader = new Reader(key, end, from == 0 ? _store.Revision + 1 : from, _random.Next(4) == 0, _random.Next(4) == 0);
            reader.Open(_store, from);
            _readers.Add(reader);
        }

        private void Compact()
        {
            var compacted = _store.View.Compacted;
            if (compacted + 1 >= _store.Revision) return;
            var revision = _random.NextInt64(compacted + 1, _store.Revision + 1);
            _store.Apply(1, Command.Encode(CommandKind.Compact, new CompactionRequest { Revision = revision }));
        }

        /// <summary>Installs a snapshot from a leader that is a few changes ahead.</summary>
        private void Install()
        {
            var leader = new KeyValueStore();
            Restore(StateStream.Of(_store), leader);
            var follower = _store;
            for (var more = _random.Next(5); more > 0; more--) Write(leader);
            Restore(StateStream.Of(leader), follower);
        }

        private static void Restore(StateStream state, KeyValueStore store)
        {
            var restore = store.BeginRestore();
            restore.Read(state);
            restore.Install();
        }

        private void Write() => Write(_store);

        private void Write(KeyValueStore store)
        {
            var operations = s_keys
                .Where(_ => _random.Next(3) == 0)
                .Select(key => _random.Next(3) == 0 ? Delete(key) : Put(key, $"{_random.Next(9)}"))
                .ToArray();
            _random.Shuffle(operations);
            store.Apply(1, Command.Encode(CommandKind.Txn, Do(operations))).IsSuccess.ShouldBeTrue();
            var content = new Dictionary<string, (long, string)>();
            foreach (var live in store.View.Index.Scan(new(new byte[] { 0 }, new byte[] { 0 })))
                content.Add(
                    Encoding.Latin1.GetString(live.Key),
                    (live.ModRevision, Encoding.Latin1.GetString(live.Value.Span)));
            foreach (var key in s_keys.Order(StringComparer.Ordinal))
            {
                var (before, now) = (_content.GetValueOrDefault(key), content.GetValueOrDefault(key));
                if (before == now) continue;
                var text = now.Item2 is null ? $"{store.Revision} {key} deleted" : $"{store.Revision} {key}={now.Item2}";
                _expected.Add((store.Revision, key, text));
            }

            _content = content;
        }

        private sealed class Reader(string key, string end, long from, bool skipsPuts, bool skipsDeletes)
        {
            private Watch? _watch;
            private bool _isWaiting;
            private long? _compactedAt;

            public List<string> Changes { get; } = [];

            public bool CanRead => !_isWaiting && _compactedAt is null;

            public void Open(KeyValueStore store, long fromRevision) => _watch = store.Watches.Open(
                new(new(Latin(key), Latin(end))) { SkipsPuts = skipsPuts, SkipsDeletes = skipsDeletes },
                fromRevision, () => _isWaiting = false);

            public void Read(RandomRun run, KeyValueStore store)
            {
                if (!CanRead) return;
                var changes = new List<KeyVersion>();
                var next = _watch!.NextRevision;
                var state = _watch.Read(changes, run._random.Next(1, 5), 100);
                Changes.AddRange(changes.Select(FormatChange));
                if (state == WatchState.Compacted)
                {
                    next.ShouldBeLessThan(store.View.Compacted);
                    _compactedAt = next;
                }
                else if (state == WatchState.UpToDate)
                {
                    _isWaiting = true;
                    _isWaiting = _watch.TryWait() && _isWaiting;
                }
            }

            public IEnumerable<string> FilterExpected(List<(long Revision, string Key, string Text)> expected) =>
                expected.Where(change => change.Revision >= from && change.Revision < (_compactedAt ?? long.MaxValue)
                    && Keys.IsIn(Latin(change.Key), Latin(key), Latin(end))
                    && !(change.Text.EndsWith("deleted", StringComparison.Ordinal) ? skipsDeletes : skipsPuts))
                    .Select(change => change.Text);

            public override string ToString() => $"{key} to {end} from {from}, compacted {_compactedAt}";
        }
    }
}
