using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

/// <summary>The log deletes segments that are covered by snapshots, so any segment can become its first.</summary>
[Trait("Row", "RP-8")]
[Trait("Row", "RP-7")]
public sealed class LogCompactionTests
{
    private const int SegmentBytes = 600;
    private readonly LogFixture _fixture = new();
    private readonly GroupScript _one = new(1);
    private readonly GroupScript _two = new(2);

    [Fact]
    public void Entries_before_the_base_are_no_longer_returned()
    {
        using (WriteAheadLog log = CreateLog(10))
        {
            _fixture.Write(log, _one.Rebase(7));
            log.Flush();
        }

        using WriteAheadLog reopened = Open(out RecoveredLog recovered);
        recovered.Groups[1].Base.ShouldBe(new LogPosition(7, 1));
        recovered.Groups[1].Entries.Select(entry => entry.Index).ShouldBe([8, 9, 10]);
        LogModel.Text(recovered).ShouldBe(_fixture.Model.After(_fixture.Model.Count));
    }

    [Fact]
    public void A_segment_is_deleted_when_snapshots_of_all_groups_replace_it()
    {
        using WriteAheadLog log = CreateLog(100, both: true);
        int before = _fixture.Disk.FilesUnder(LogFixture.Directory).Count;
        long size = log.SizeBytes;
        _fixture.Write(log, _one.Rebase(90));
        log.Flush();
        log.TakeTrimJob().ShouldBeNull("the other group still needs the segments");

        _fixture.Write(log, _two.Rebase(50));
        log.TakeTrimJob().ShouldBeNull("the base is not durable yet");
        log.Flush();
        log.TakeTrimJob().ShouldNotBeNull().Invoke();

        var remaining = _fixture.Disk.FilesUnder(LogFixture.Directory);
        remaining.Count.ShouldBeInRange(3, before * 2 / 3);
        log.SizeBytes.ShouldBe(remaining.Sum(file => file.Length));
        log.SizeBytes.ShouldBeLessThan(size);
        log.TakeTrimJob().ShouldBeNull();
        ShouldRecover();
    }

    [Fact]
    public void A_log_that_starts_with_a_later_segment_continues_normally()
    {
        using (WriteAheadLog log = CreateLog(100))
        {
            _fixture.Write(log, _one.Rebase(60));
            log.Flush();
            log.TakeTrimJob().ShouldNotBeNull().Invoke();
            _fixture.Write(log, _one.Next(3, newTerm: true), _one.Next(4, newTerm: true, truncateFrom: 80));
            log.Flush();
        }

        using (WriteAheadLog reopened = Open(out RecoveredLog recovered))
        {
            LogModel.Text(recovered).ShouldBe(_fixture.Model.After(_fixture.Model.Count));
            recovered.Groups[1].State.Term.ShouldBe(3);
            _fixture.Write(reopened, _one.Next(60));
            _fixture.Write(reopened, _one.Rebase(100, 3));
            reopened.Flush();
            reopened.TakeTrimJob().ShouldNotBeNull().Invoke();
        }

        ShouldRecover();
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public void A_truncation_into_segments_that_were_deleted_later_is_valid(int furtherBack)
    {
        // Regression test for a bug found with seed 1795212084182 and five nodes. A new leader truncated a node's log across a
        // segment boundary, and the node later rejected its own log.
        using (WriteAheadLog log = CreateLog(60))
        {
            var segments = _fixture.Disk.FilesUnder(LogFixture.Directory).Count;
            while (_fixture.Disk.FilesUnder(LogFixture.Directory).Count == segments)
                _fixture.Write(log, _one.Next(1));
            var end = _one.LastIndex - 1;
            _fixture.Write(log, _one.Next(6, newTerm: true, truncateFrom: end - furtherBack));
            log.Flush();
            _fixture.Write(log, _one.Rebase(end, 2));
            log.Flush();
            log.TakeTrimJob().ShouldNotBeNull().Invoke();
            _fixture.Disk.FilesUnder(LogFixture.Directory)
                .ShouldNotContain(file => file.Path == LogFixture.GetPath(segments), "the segment with the truncated entries is deleted");
        }

        ShouldRecover();
    }

    [Fact]
    public void After_a_reset_the_log_continues_at_the_new_position()
    {
        using (WriteAheadLog log = CreateLog(40))
        {
            _fixture.Write(log, _one.Next(0, newTerm: true), _one.Reset(500, 2));
            log.Flush();
            _fixture.Write(log, _one.Next(2));
            log.Flush();
            log.TakeTrimJob().ShouldNotBeNull().Invoke();
            _fixture.Disk.FilesUnder(LogFixture.Directory).Count.ShouldBe(1, "only the segment that the reset started is needed");
        }

        ShouldRecover();
        using WriteAheadLog reopened = Open(out RecoveredLog recovered);
        recovered.Groups[1].Entries.Select(entry => entry.Index).ShouldBe([501, 502]);
    }

    [Theory]
    [InlineData(11, 1, false, "a base at entry 11, but the log has the entries 1 to 10")]
    [InlineData(5, 2, false, "a base of term 2 at entry 5, which has term 1")]
    [InlineData(500, 2, true, "after entry 500 of term 2, but the node's term is 1")]
    public void An_invalid_base_is_refused_before_anything_is_written(long index, long term, bool isReset, string message)
    {
        using WriteAheadLog log = CreateLog(10);
        byte[] before = _fixture.Disk.Bytes(LogFixture.GetPath(1));
        var persist = new PersistRequest(1, null, 0, [], isReset ? index : 10, 0, 99, []) { Base = new LogBase(index, term, isReset) };
        Should.Throw<InvalidOperationException>(() => log.Write([persist])).Message.ShouldContain(message);
        _fixture.Disk.Bytes(LogFixture.GetPath(1)).ShouldBe(before);
    }

    [Fact]
    public void A_truncation_below_the_base_is_refused()
    {
        using WriteAheadLog log = CreateLog(10);
        log.Write([_one.Rebase(6)]);
        Should.Throw<InvalidOperationException>(() => log.Write([_one.Next(1, newTerm: true, truncateFrom: 6)]))
            .Message.ShouldContain("from entry 6 on, but a snapshot has replaced");
    }

    [Fact]
    public void A_gap_between_segments_and_a_first_segment_without_its_position_are_refused()
    {
        CreateLog(100).Dispose();
        var image = _fixture.Disk.Image();
        var first = LogFixture.GetPath(1);
        var second = LogFixture.GetPath(2);

        var gap = SimulatedDisk.Restore(1, image.Where(file => file.Key != second).ToDictionary());
        Should.Throw<StorageDamagedException>(() => LogFixture.Open(gap, out _)).File.ShouldBe(second);

        var headless = SimulatedDisk.Restore(1, image.Where(file => file.Key != first).ToDictionary());
        LogFixture.Open(headless, out RecoveredLog recovered).Dispose();
        recovered.Groups[1].Base.Index.ShouldBeGreaterThan(0, "the missing entries are detected when log and snapshot are combined");

        byte[] cut = image[second][..64];
        var empty = SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [second] = cut });
        Should.Throw<StorageDamagedException>(() => LogFixture.Open(empty, out _))
            .Message.ShouldContain("does not contain the position of the log");
    }

    [Fact]
    public void A_group_without_records_is_not_recovered_from_a_log_with_several_segments()
    {
        using (WriteAheadLog log = Open(out _))
        {
            _fixture.Write(log, _one.Next(1), new PersistRequest(2, null, 0, [], 0, 0, 1, []));
            for (int i = 0; i < 30; i++)
                _fixture.Write(log, _one.Next(1));
            log.Flush();
        }

        Open(out RecoveredLog recovered).Dispose();
        recovered.Groups.Keys.ShouldBe([1]);
    }

    [Fact]
    public void A_segment_with_a_wrong_position_is_refused()
    {
        var tail = new GroupReplay(isPrefixDeleted: false, long.MaxValue);
        var buffer = new RecordBuffer();
        buffer.Add(1, PositionKind.SegmentBegins, new LogPosition(5, 1));
        ActorQuorum.Durability.Wal.Record.TryRead(buffer.Bytes, 0, 0, out ActorQuorum.Durability.Wal.Record record).ShouldBeNull();
        tail.Apply(record, 1, 0).ShouldNotBeNull().ShouldContain("according to the segment, the log ended at entry 5");
    }

    /// <summary>The machine crashes at each step while the log is written, compacted and trimmed.</summary>
    [Fact]
    public void A_crash_at_any_step_loses_nothing_that_was_flushed()
    {
        for (int steps = 0; ; steps++)
        {
            foreach (CrashMode mode in Enum.GetValues<CrashMode>())
            {
                if (!CrashesAfter(steps, mode))
                {
                    steps.ShouldBeGreaterThan(40);
                    return;
                }
            }
        }
    }

    private static bool CrashesAfter(int steps, CrashMode mode)
    {
        var fixture = new LogFixture { Disk = new SimulatedDisk((ulong)steps) };
        WriteAheadLog log = LogFixture.Open(fixture.Disk, out _, SegmentBytes);
        var script = new GroupScript(1);
        int flushed = 0;
        bool hasCrashed = false;
        fixture.Disk.LosePowerAfter(steps);
        try
        {
            for (int round = 1; round <= 8; round++)
            {
                Write(script.Next(5, commandBytes: 40, newTerm: round == 4));
                if (round % 3 == 0)
                    Write(script.Rebase((round * 5) - 3, round < 4 ? 1 : 2));
                if (round == 7)
                    Write(script.Reset(100, 2));
                log.Flush();
                flushed = fixture.Model.Count;
                log.TakeTrimJob()?.Invoke();
            }
        }
        catch (IOException)
        {
            hasCrashed = true;
        }

        log.Dispose();
        fixture.Disk.Crash(mode);
        using WriteAheadLog reopened = LogFixture.Open(fixture.Disk, out RecoveredLog recovered, SegmentBytes);
        string text = LogModel.Text(recovered);
        int count = fixture.Model.Count;
        while (count > flushed && fixture.Model.After(count) != text)
            count--;
        text.ShouldBe(fixture.Model.After(count), $"{flushed} of {fixture.Model.Count} records were flushed; {steps} steps, {mode}");
        return hasCrashed;

        void Write(PersistRequest persist)
        {
            // Update the model first, because a failed write may still reach the disk in part.
            fixture.Model.Add([persist]);
            log.Write([persist]);
        }
    }

    private WriteAheadLog Open(out RecoveredLog recovered) => LogFixture.Open(_fixture.Disk, out recovered, SegmentBytes);

    private WriteAheadLog CreateLog(int entries, bool both = false)
    {
        WriteAheadLog log = Open(out _);
        for (int i = 0; i < entries; i++)
        {
            _fixture.Write(log, _one.Next(1));
            if (both)
                _fixture.Write(log, _two.Next(1));
        }

        log.Flush();
        return log;
    }

    private void ShouldRecover()
    {
        SimulatedDisk copy = SimulatedDisk.Restore(1, _fixture.Disk.Image());
        LogFixture.Open(copy, out RecoveredLog recovered, SegmentBytes).Dispose();
        LogModel.Text(recovered).ShouldBe(_fixture.Model.After(_fixture.Model.Count));
    }
}
