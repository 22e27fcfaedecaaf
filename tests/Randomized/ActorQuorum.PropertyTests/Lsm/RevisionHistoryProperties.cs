using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// Compares the retention of MVCC history and the skipped revisions with a model, and checks that a snapshot's header records both.
/// </summary>
internal static class RevisionHistoryProperties
{
    [PropertyTest("revision-history", seeds: 8)]
    public static void Retained_and_skipped_revisions_equal_their_model(ulong seed)
    {
        var random = new Random((int)seed);
        CheckRetention(random);
        CheckJournals(random);
        for (var round = 0; round < 200; round++)
        {
            CheckGaps(random);
            CheckHead(random);
            CheckQuota(random);
        }
    }

    private static void CheckRetention(Random random)
    {
        const int VersionBytes = 1000;
        var value = new byte[VersionBytes - 101];
        var history = new KeyHistory();
        for (var round = 0; round < 30; round++)
        {
            for (var left = random.Next(1, 1500); left > 0; left--)
            {
                history.Add(KeyVersion.Put([1], null, history.Revision + 1, value));
                history.Close();
            }

            var first = Math.Max(2, history.Oldest);
            if (random.OneIn(4)) history.CompactTo(random.NextInt64(history.Revision + 1));
            while (history.TakeCompacted() is { } taken) taken.ModRevision.ShouldBe(first++);
            first.ShouldBe(Math.Max(2, history.Oldest));
            var kept = random.Pick(0, 1, random.Next(5000));
            Math.Max(2, history.FindOldestWithin(kept * VersionBytes))
                .ShouldBe(Math.Clamp(history.Revision - kept + 1, first, history.Revision));
            var needed = Math.Max(first, history.Revision - 1999);
            history.FindRecent(2000 * VersionBytes).ShouldBeInRange(needed - HistoryChunk.Length - 2, needed);
        }
    }

    /// <summary>Long stretches of events do not count as history, and their compaction leaves the other keys alone.</summary>
    private static void CheckJournals(Random random)
    {
        var index = new KeyIndex { Sizes = new() { MinDiskBytes = 1 } };
        List<long> others = [];
        for (var round = 0; round < 6; round++)
        {
            for (var left = random.Pick(1, 300, 2500); left > 0; left--) Put("akka-persistence/a"u8);
            Put("other"u8);
            others.Add(index.History.Revision);
            if (random.OneIn(3)) index.Compactor.Drop(random.NextInt64(index.History.Revision), long.MaxValue);
            index.Current.MeasureHistory().Values.ShouldBe(others.Skip(1).Count(revision => revision > index.History.Oldest));
            if (random.OneIn(2)) continue;
            index.CompactJournals(index.History.Revision);
            var limit = random.Next(1, 2000);
            for (long dropped = limit; dropped == limit;) dropped = index.Compactor.DropJournals(limit);
            index.Versions().Count(version => CompactionWatermark.IsJournal(version.Key)).ShouldBe(1);
            index.Current.AllLayers.Changes(0, KeyRange.All).Select(change => change.Revision)
                .ShouldBe(others.Where(revision => revision >= index.History.Oldest));
        }

        void Put(ReadOnlySpan<byte> key)
        {
            index.Put(key, new byte[1], index.History.Revision + 1);
            index.History.Close();
        }
    }

    private static void CheckGaps(Random random)
    {
        var history = new KeyHistory();
        List<long> used = [1];
        List<long> ends = [];
        for (var left = random.Next(30); left > 0; left--)
        {
            if (random.OneIn(3))
            {
                var target = history.Revision + random.Next(-2, 5);
                ends.Add(new NumberSkip(target, Fallback: 2).ApplyTo(history.Revision));
                ends[^1].ShouldBe(Math.Max(target, history.Revision + 2));
                history.SkipTo(ends[^1]);
            }
            else
            {
                history.AddEmptyRevision();
            }

            used.Add(history.Revision);
        }

        var gaps = history.Gaps;
        var any = random.NextInt64(1, history.Revision + 1);
        (gaps.RoundUp(any), gaps.Contains(any)).ShouldBe((used.First(one => one >= any), !used.Contains(any)));
        gaps.HasEndBetween(any, any + 1).ShouldBe(ends.Contains(any) || ends.Contains(any + 1));
        gaps.Since(any).All.Select(gap => gap.After).ShouldBe(ends.SkipWhile(end => end <= any));
        var from = random.Next(used.Count);
        var count = random.Next(from + 1);
        gaps.Subtract(used[from], count).ShouldBe(used[from - count]);
    }

    private static void CheckHead(Random random)
    {
        var level = random.Next(FeatureLevel.LeaseTimes, FeatureLevel.Current + 1);
        var revision = random.Pick(500, StateHeader.MaxCounter);
        var gaps = Enumerable.Range(100, random.Next(80)).Aggregate(RevisionGaps.None, (all, at) => all.Add(new(2 * at, (2 * at) + 2)));
        var head = new StateHeader(StateHeader.FormatWithLeaseTimes, level, revision, random.Pick(-1, 200), random.Pick(0, int.MaxValue))
        {
            HasManifest = random.OneIn(2),
            Journals = level >= FeatureLevel.Appends ? new(random.Pick(0, revision), random.Pick(0, revision), random.Next(2)) : default,
        };
        Copy(head with { Gaps = gaps }).Gaps.All.ShouldBe(gaps.All.AsEnumerable());
        (Copy(head) with { Gaps = head.Gaps }).ShouldBe(head);
        var initial = new StateHeader(StateHeader.FormatWithoutLevel, FeatureLevel.Initial, revision, head.Compacted, head.LiveKeyCount);
        Copy(initial).ShouldBe(initial);
        var newer = random.Pick(head with { Level = FeatureLevel.Current + 1 }, head with { Format = 99 });
        Should.Throw<NewerFormatException>(() => Copy(newer));
        var impossible = random.Pick(
            head with { Format = random.Pick<byte>(0, 8, 9, 10, 11), HasManifest = true, Level = FeatureLevel.Current },
            head with { Level = 0 },
            head with { Revision = random.Pick(0, StateHeader.MaxCounter + 1) },
            head with { Compacted = revision + 1 },
            head with { LiveKeyCount = int.MaxValue + 1L },
            head with { Level = FeatureLevel.Appends, Journals = random.OneIn(2) ? new(revision + 1, 0, 0) : new(0, revision + 1, 0) },
            head with { Gaps = gaps.Add(random.Pick<RevisionGap>(new(0, 5), new(400, 401), new(400, revision + 1))) },
            head with { Gaps = gaps.Add(new(400, 410)).Add(new(409, 420)) });
        Should.Throw<SnapshotDamagedException>(() => Copy(impossible));
    }

    private static StateHeader Copy(StateHeader head)
    {
        var state = new StateStream();
        head.WriteTo(state);
        return StateHeader.Read(state);
    }

    private static void CheckQuota(Random random)
    {
        var latest = random.Next(70);
        var history = random.Next(random.Pick(4, 60));
        var size = latest + history;
        var share = new Quota(64, size, size, latest).FractionToKeep;
        if (size <= 48 || history < 2) share.ShouldBe(1);
        else if (size >= 64 || latest >= 48) share.ShouldBe(0);
        else (latest + (share * history)).ShouldBeInRange(latest + 0.1, 47.9);
    }
}
