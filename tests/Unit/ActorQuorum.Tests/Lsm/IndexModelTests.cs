using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.Tests.Lsm;

/// <summary>An index and its views, with every kind of <see cref="IVersionLayer"/>, answer like a plain list of the changes.</summary>
public sealed class IndexModelTests
{
    private const int Keys = 1200;

    private readonly List<(string Key, long Revision, bool IsLive)> _changes = [];

    [Theory]
    [Trait("Kind", "search")]
    [Trait("Length", "long")]
    [InlineData(false, 0, 3)]
    [InlineData(true, 0, 3)]
    [InlineData(true, 300, 3)]
    public void Runs_find_count_and_list_what_was_written(bool isInFiles, int prefixBytes, int seed)
    {
        var (index, random, fixture, live) = (new KeyIndex(), new Random(seed), IndexFixture.Create(), new HashSet<int>());
        for (var run = 0; run < 5; run++)
        {
            for (var i = 0; i < 1500; i++) Change(i % 5 == 0 ? 7 : random.Next(Keys), isDelete: random.Next(4) == 0);
            foreach (var number in Enumerable.Range(random.Next(Keys), 400)) Change(number, isDelete: true);
            Compare();
            index.Seal();
            if (!isInFiles) continue;
            var choice = new MergeChoice(0, run == 2 ? 2 : 1);
            using var merge = new MergeStep(fixture.Values, index.Older, choice, new(CompactedRevision.None));
            merge.Advance(long.MaxValue);
            index.Replace(merge.Inputs, merge.Outputs!.Value);
        }

        Compare();

        // Some keys are prefixes of others, and some end with the highest byte.
        byte[] Key(int number) => [.. new byte[prefixBytes], (byte)(255 - (Keys / 40) + (number / 40)), .. Tail(number % 40)];

        static byte[] Tail(int number) => number == 0 ? [] : [(byte)(216 + number)];

        void Change(int number, bool isDelete)
        {
            if (!isDelete) live.Add(number);
            else if (!live.Remove(number)) return;
            var revision = index.History.Revision + 1;
            if (isDelete) index.Delete(index.FindLive(Key(number))!, revision);
            else index.Put(Key(number), new byte[number % 9], revision);
            index.History.Close();
            _changes.Add((Convert.ToHexString(Key(number)), revision, !isDelete));
        }

        void Compare()
        {
            var root = index.Freeze();
            index.Put(Key(7), default, root.Revision + 1);
            if (index.FindLive(Key(live.First())) is { } undone) index.Delete(undone, root.Revision + 1);
            CompareRange(root, [0], [0], IKeyReader.Newest);
            index.Revert(root);
            (index.Live, index.Sizes).ShouldBe((live.Count, root.Sizes));
            root.Versions().Select(Describe)
                .SequenceEqual(_changes.OrderBy(change => change.Key, StringComparer.Ordinal).ThenBy(change => -change.Revision))
                .ShouldBeTrue();
            root.Older.Changes(700, KeyRange.All).Select(change => (Convert.ToHexString(change.Key), change.Revision))
                .SequenceEqual(_changes.Where(change => change.Revision >= 700 && change.Revision <= root.History.Start)
                    .Select(change => (change.Key, change.Revision)))
                .ShouldBeTrue();
            foreach (var revision in (long[])[IKeyReader.Newest, root.Revision - 30, 1 + random.NextInt64(root.Revision)])
            {
                CompareRange(index, [0], [0], revision);
                CompareRange(root, Key(random.Next(Keys / 2)), Key(random.Next(Keys)), revision);
            }
        }
    }

    private static (string, long, bool) Describe(KeyVersion version) =>
        (Convert.ToHexString(version.Key), version.ModRevision, version.IsLive);

    private void CompareRange(IKeyReader root, byte[] start, byte[] end, long revision)
    {
        var interval = StateMachine.Keys.Interval(start, end);
        var newest = _changes.Where(change => change.Revision <= revision).GroupBy(change => change.Key, (_, changes) => changes.Last())
            .Where(change => interval.Contains(Convert.FromHexString(change.Key))).OrderBy(change => change.Key, StringComparer.Ordinal)
            .ToList();
        List<(string, long, bool)> scanned = [];
        foreach (var live in root.Scan(interval, revision)) scanned.Add(Describe(live));
        scanned.SequenceEqual(newest.Where(change => change.IsLive)).ShouldBeTrue();
        if (revision == IKeyReader.Newest) root.Count(interval).ShouldBe(scanned.Count);
        else if (_changes[^1].Revision - revision <= root.Count(interval))
            root.TryCount(interval, revision)
                .ShouldBe(root is KeyIndexRoot { LosesCompactedVersions: true } or KeyIndex { HasFiles: false } ? null : scanned.Count);
        newest.Count(change =>
            root.FindLive(Convert.FromHexString(change.Key), revision) is { } found ? Describe(found) != change : change.IsLive)
            .ShouldBe(0);
    }
}
