using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>Segments are deleted one by one, so a crash can make any of them the first.</summary>
public sealed class InterruptedTrimTests
{
    private const int SegmentBytes = 600;

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(true, false, 1)]
    [InlineData(false, true, 1)]
    [InlineData(true, true, 1)]
    public void The_log_recovers_after_each_deleted_segment(bool hasEarlierCrashes, bool hasResets, int firstSeed)
    {
        var recoveries = 0;
        for (var seed = firstSeed; seed < firstSeed + 40; seed++)
        {
            var random = new Random(seed);
            var fixture = new LogFixture();
            var script = new GroupScript(1);
            for (var step = 0; step < 30; step++)
            {
                if (hasEarlierCrashes && step > 0 && random.Next(4) == 0) AddEmptySegment(fixture);
                using var log = LogFixture.Open(fixture.Disk, out var recovered, SegmentBytes);
                fixture.Write(log, step == 0 ? [script.Next(1)] : DrawChange(random, script, recovered.Groups[1], hasResets));
                log.Flush();
                recoveries += TrimAndRecover(fixture, log);
                log.Close();
            }
        }

        recoveries.ShouldBeGreaterThan(100);
    }

    /// <summary>The sizes move the end of the second segment across all records, so one ends directly after the truncation.</summary>
    [Theory]
    [Trait("Kind", "search")]
    [InlineData(true)]
    [InlineData(false)]
    public void The_log_recovers_when_all_entries_after_a_snapshot_were_replaced(bool isSnapshotInFirstSegment)
    {
        var recoveries = 0;
        for (var sizeBytes = 0; sizeBytes < SegmentBytes; sizeBytes += 5)
        {
            var fixture = new LogFixture();
            var script = new GroupScript(1);
            using var log = LogFixture.Open(fixture.Disk, out _, SegmentBytes);
            fixture.Write(log, [script.Next(5)]);
            if (isSnapshotInFirstSegment) fixture.Write(log, [script.Rebase(5)]);
            fixture.Write(log, [script.Next(1, SegmentBytes)]);
            fixture.Write(log, [script.Next(1, sizeBytes)]);
            if (!isSnapshotInFirstSegment) fixture.Write(log, [script.Rebase(5)]);
            fixture.Write(log, [script.Next(1, newTerm: true, truncateFrom: 6)]);
            log.Flush();
            recoveries += TrimAndRecover(fixture, log);
        }

        recoveries.ShouldBePositive();
    }

    private static PersistRequest[] DrawChange(Random random, GroupScript script, RecoveredGroup group, bool hasResets)
    {
        if (group.Entries.Count == 0) return [script.Next(1)];
        var entry = group.Entries[random.Next(2) == 0 ? 0 : random.Next(group.Entries.Count)];
        return random.Next(6) switch
        {
            0 => [script.Rebase(entry.Index, entry.Term)],
            1 => [script.Next(2, newTerm: true, truncateFrom: entry.Index)],
            2 when hasResets => [script.Next(0, newTerm: true), script.Reset(entry.Index, group.State.Term + 1)],
            3 or 4 => [script.Next(random.Next(1, 4), random.Next(500))],
            _ => [script.Next(random.Next(1, 12))],
        };
    }

    /// <summary>Leaves what a crash leaves before the first flush of a new segment.</summary>
    private static void AddEmptySegment(LogFixture fixture)
    {
        var last = fixture.Disk.List(LogFixture.Directory).Max(SegmentHeader.ParseFileName)!.Value;
        var owner = LogFixture.Options;
        var lastBytes = fixture.Disk.Bytes(LogFixture.GetPath(last)).Length;
        SegmentFile.Create(fixture.Disk, LogFixture.Directory, new(owner.ClusterId, owner.Member, owner.Incarnation, last + 1, lastBytes),
            out _)
            .Dispose();
    }

    private static int TrimAndRecover(LogFixture fixture, WriteAheadLog log)
    {
        var image = fixture.Disk.Image().ToDictionary();
        var isDeleteUnflushed = false;
        fixture.Disk.LosesPowerAt = call =>
        {
            var isDelete = call.StartsWith("delete", StringComparison.Ordinal);
            (isDelete && isDeleteUnflushed).ShouldBeFalse("a file system may keep only the later delete, which leaves a hole");
            isDeleteUnflushed = isDelete || (isDeleteUnflushed && !call.StartsWith("flush the directory", StringComparison.Ordinal));
            return false;
        };
        log.TakeTrimJob()?.Invoke();
        fixture.Disk.CancelFaults();
        var deleted = image.Keys.Except(fixture.Disk.Image().Keys).Order(StringComparer.Ordinal).ToList();
        foreach (var path in deleted)
        {
            image.Remove(path);
            var disk = SimulatedDisk.Restore(1, image);
            using var reopened = LogFixture.Open(disk, out var recovered, SegmentBytes);
            LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
            reopened.TakeTrimJob()?.Invoke();
            disk.List(LogFixture.Directory).ShouldBe(fixture.Disk.List(LogFixture.Directory), "the next trim deletes the rest");
        }

        return deleted.Count;
    }
}
