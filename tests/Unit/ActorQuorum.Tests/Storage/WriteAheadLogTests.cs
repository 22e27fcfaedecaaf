using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

[Trait("Row", "RP-7")]
[Trait("Row", "RN-1")]
public sealed class WriteAheadLogTests
{
    [Fact]
    public void A_new_log_is_empty()
    {
        using WriteAheadLog log = LogFixture.Open(new SimulatedDisk(1), out RecoveredLog recovered);

        recovered.Groups.ShouldBeEmpty();
        recovered.Notes.ShouldBeEmpty();
        log.SizeBytes.ShouldBe(64);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Records_can_be_read_back(bool cleanStop)
    {
        LogFixture fixture = LogFixture.FourBatches(cleanStop);
        fixture.Disk.Crash(CrashMode.LoseUnsynced);

        using WriteAheadLog log = LogFixture.Open(fixture.Disk, out RecoveredLog recovered);

        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
        recovered.Notes.ShouldBeEmpty();
        recovered.Groups[1].State.Term.ShouldBe(3);
        recovered.Groups[1].Entries.Select(entry => entry.Index).ShouldBe([1, 2, 3, 4, 5, 6]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Recovery_needs_no_free_space(bool cleanStop)
    {
        LogFixture fixture = LogFixture.FourBatches(cleanStop);
        fixture.Disk.Crash(CrashMode.Tear);
        fixture.Disk.Fill(freeBytes: 0);

        using WriteAheadLog log = LogFixture.Open(fixture.Disk, out RecoveredLog recovered);

        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
    }

    [Fact]
    public void Unflushed_records_can_be_lost()
    {
        var fixture = new LogFixture();
        using (WriteAheadLog log = LogFixture.Open(fixture.Disk, out _))
        {
            var one = new GroupScript(1);
            fixture.Write(log, one.Next(2));
            log.Flush();
            log.Write([one.Next(2)]);
        }

        fixture.Disk.Crash(CrashMode.LoseUnsynced);

        using WriteAheadLog reopened = LogFixture.Open(fixture.Disk, out RecoveredLog recovered);
        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
    }

    [Fact]
    public void Recovered_records_survive_another_power_failure()
    {
        var fixture = new LogFixture();
        WriteAheadLog log = LogFixture.Open(fixture.Disk, out _);
        fixture.Write(log, new GroupScript(1).Next(3));
        fixture.Disk.Crash(CrashMode.ProcessOnly);

        LogFixture.Open(fixture.Disk, out RecoveredLog first).Dispose();
        fixture.Disk.Crash(CrashMode.LoseUnsynced);
        LogFixture.Open(fixture.Disk, out RecoveredLog second).Dispose();

        LogModel.Text(first).ShouldBe(fixture.Model.After(fixture.Model.Count));
        LogModel.Text(second).ShouldBe(LogModel.Text(first));
    }

    [Fact]
    public void Recovery_after_a_failed_flush_returns_only_durable_records()
    {
        var fixture = new LogFixture();
        WriteAheadLog log = LogFixture.Open(fixture.Disk, out _);
        fixture.Write(log, new GroupScript(1).Next(3));
        fixture.Disk.FailNextFlush();
        Should.Throw<IOException>(log.Flush);
        fixture.Disk.Crash(CrashMode.ProcessOnly);

        LogFixture.Open(fixture.Disk, out RecoveredLog first).Dispose();
        fixture.Disk.Crash(CrashMode.LoseUnsynced);
        LogFixture.Open(fixture.Disk, out RecoveredLog second).Dispose();

        LogModel.Text(second).ShouldBe(LogModel.Text(first));
    }

    [Fact]
    public void The_sync_mark_of_the_next_batch_covers_all_recovered_records()
    {
        LogFixture fixture = LogFixture.FourBatches();
        byte[] before = fixture.Disk.Bytes(LogFixture.GetPath(1));
        LogFixture.HighestMark(before).ShouldBeLessThan(before.Length);

        using (WriteAheadLog log = LogFixture.Open(fixture.Disk, out RecoveredLog recovered))
            log.Write([new GroupScript(1, recovered.Groups[1]).Next(1)]);

        LogFixture.HighestMark(fixture.Disk.Bytes(LogFixture.GetPath(1))).ShouldBe(before.Length);
    }

    [Fact]
    public void A_crash_at_any_step_of_creating_a_segment_leaves_a_usable_log()
    {
        bool isDone = false;
        for (int steps = 0; !isDone; steps++)
        {
            var fixture = new LogFixture();
            var one = new GroupScript(1);
            WriteAheadLog log = LogFixture.Open(fixture.Disk, out _, segmentSizeBytes: 256);
            fixture.Write(log, one.Next(1, commandBytes: 200));
            log.Flush();
            fixture.Disk.LosePowerAfter(steps);
            try
            {
                log.Write([one.Next(1)]);
                isDone = true;
            }
            catch (IOException)
            {
            }

            fixture.Disk.Crash(CrashMode.ProcessOnly);
            log = LogFixture.Open(fixture.Disk, out RecoveredLog recovered, segmentSizeBytes: 256);
            one = new GroupScript(1, recovered.Groups[1]);
            log.Write([one.Next(1, newTerm: true)]);
            log.Flush();
            fixture.Disk.Crash(CrashMode.LoseUnsynced);

            LogFixture.Open(fixture.Disk, out RecoveredLog reopened, segmentSizeBytes: 256).Dispose();
            reopened.Groups[1].Entries.Count.ShouldBe((int)one.LastIndex, $"after {steps} steps");
            reopened.Groups[1].State.Term.ShouldBe(2);
        }
    }

    [Fact]
    public void Entries_after_a_truncation_replace_the_previous_ones()
    {
        var fixture = new LogFixture();
        var one = new GroupScript(1);
        using (WriteAheadLog log = LogFixture.Open(fixture.Disk, out _))
        {
            fixture.Write(log, one.Next(5));
            fixture.Write(log, one.Next(1, newTerm: true, truncateFrom: 2), one.Next(0, truncateFrom: 1), one.Next(2));
            log.Close();
        }

        using WriteAheadLog reopened = LogFixture.Open(fixture.Disk, out RecoveredLog recovered);
        recovered.Groups[1].Entries.Select(entry => (entry.Index, entry.Term)).ShouldBe([(1, 2), (2, 2)]);
        fixture.Write(reopened, one.Next(1));
    }

    [Fact]
    public void A_full_segment_is_followed_by_a_new_one()
    {
        var fixture = new LogFixture();
        var one = new GroupScript(1);
        long size;
        using (WriteAheadLog log = LogFixture.Open(fixture.Disk, out _, segmentSizeBytes: 512))
        {
            for (int i = 0; i < 20; i++)
            {
                fixture.Write(log, one.Next(3, newTerm: i % 4 == 0), one.Next(1));
                log.Flush();
            }

            size = log.SizeBytes;
        }

        IReadOnlyList<string> names = fixture.Disk.List(LogFixture.Directory);
        names.Count.ShouldBeGreaterThan(5);
        names.ShouldBe(Enumerable.Range(1, names.Count).Select(number => $"{number:D16}.wal"));
        names.Sum(name => fixture.Disk.Bytes(Path.Combine(LogFixture.Directory, name)).LongLength).ShouldBe(size);
        names.SkipLast(1).ShouldAllBe(name => fixture.Disk.Bytes(Path.Combine(LogFixture.Directory, name)).Length < 512 + 100);
        fixture.Disk.Crash(CrashMode.LoseUnsynced);
        using WriteAheadLog reopened = LogFixture.Open(fixture.Disk, out RecoveredLog recovered, segmentSizeBytes: 512);
        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
        reopened.SizeBytes.ShouldBe(size);
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_batch_can_span_segments_and_chunks()
    {
        var fixture = new LogFixture();
        using (WriteAheadLog log = LogFixture.Open(fixture.Disk, out _, segmentSizeBytes: 16 << 20))
        {
            fixture.Write(log, new GroupScript(1).Next(30, commandBytes: 1 << 20));
            log.Close();
        }

        fixture.Disk.List(LogFixture.Directory).Count.ShouldBe(2);
        LogFixture.Open(fixture.Disk, out RecoveredLog recovered).Dispose();
        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
    }

    [Fact]
    public void A_power_failure_during_a_clean_stop_is_not_reported_as_damage()
    {
        for (int steps = 0; steps < 3; steps++)
        {
            for (ulong seed = 0; seed < 20; seed++)
            {
                var fixture = new LogFixture { Disk = new SimulatedDisk(seed) };
                WriteAheadLog log = LogFixture.Open(fixture.Disk, out _);
                var one = new GroupScript(1);
                fixture.Write(log, one.Next(1));
                log.Flush();
                fixture.Write(log, one.Next(2, commandBytes: 600));
                fixture.Disk.LosePowerAfter(steps);
                Should.Throw<IOException>(log.Close);
                fixture.Disk.Crash(CrashMode.Sectors);

                LogFixture.Open(fixture.Disk, out RecoveredLog recovered).Dispose();

                // The first step flushes the entries. If the power fails after that, only the mark is lost.
                recovered.Groups[1].Entries.Count.ShouldBeInRange(steps == 0 ? 1 : 3, 3);
            }
        }
    }

    [Fact]
    public void Starting_and_stopping_without_work_does_not_grow_the_log()
    {
        LogFixture fixture = LogFixture.FourBatches(cleanStop: true);
        long size = fixture.Disk.UsedBytes;

        for (int i = 0; i < 3; i++)
            LogFixture.Open(fixture.Disk, out _).Close();

        fixture.Disk.UsedBytes.ShouldBe(size);
    }

    [Fact]
    public void An_empty_batch_writes_nothing()
    {
        var disk = new SimulatedDisk(1);
        using WriteAheadLog log = LogFixture.Open(disk, out _);
        int steps = disk.Steps;

        log.Write([]);
        log.Write([new PersistRequest(1, null, 0, [], 0, 0, 1, [])]);
        log.Flush();

        disk.Steps.ShouldBe(steps);
    }

    [Fact]
    public void A_flushed_batch_costs_one_write_and_one_flush()
    {
        var disk = new SimulatedDisk(1);
        using WriteAheadLog log = LogFixture.Open(disk, out _);
        var (one, two) = (new GroupScript(1), new GroupScript(2));
        log.Write([one.Next(1)]);
        log.Flush();
        int steps = disk.Steps;

        log.Write([one.Next(10), two.Next(10)]);
        log.Flush();
        log.Flush();

        disk.Steps.ShouldBe(steps + 2);
    }

    [Fact]
    public void The_log_is_unusable_after_a_failed_flush()
    {
        var disk = new SimulatedDisk(1);
        using WriteAheadLog log = LogFixture.Open(disk, out _);
        var one = new GroupScript(1);
        log.Write([one.Next(1)]);
        disk.FailNextFlush();

        Should.Throw<IOException>(log.Flush);

        Should.Throw<IOException>(log.Flush).Message.ShouldContain("after a failure");
        Should.Throw<IOException>(() => log.Write([one.Next(1)]));
        Should.Throw<IOException>(log.Close);
    }

    [Fact]
    public void The_log_is_unusable_after_a_failed_write()
    {
        var disk = new SimulatedDisk(1);
        using WriteAheadLog log = LogFixture.Open(disk, out _);
        var one = new GroupScript(1);
        disk.FailWritesAfter(10);

        Should.Throw<IOException>(() => log.Write([one.Next(1)]));

        Should.Throw<IOException>(log.Flush).Message.ShouldContain("after a failure");
        disk.Crash(CrashMode.KeepAll);
        LogFixture.Open(disk, out RecoveredLog recovered).Dispose();
        recovered.Groups.ShouldBeEmpty();
        recovered.Notes.ShouldHaveSingleItem().ShouldContain("Removed an incomplete write");
    }

    [Fact]
    public void The_log_stops_on_a_full_disk_without_losing_records()
    {
        var fixture = new LogFixture { Disk = new SimulatedDisk(1, capacityBytes: 1000) };
        WriteAheadLog log = LogFixture.Open(fixture.Disk, out _);
        var one = new GroupScript(1);
        fixture.Write(log, one.Next(3));
        log.Flush();

        Should.Throw<DiskFullException>(() => log.Write([one.Next(1, commandBytes: 2000)])).Message.ShouldContain(LogFixture.GetPath(1));

        Should.Throw<IOException>(log.Flush).Message.ShouldContain("disk is full");
        fixture.Disk.Crash(CrashMode.LoseUnsynced);
        LogFixture.Open(fixture.Disk, out RecoveredLog recovered).Dispose();
        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
    }

    [Fact]
    public void An_oversized_record_is_refused_before_any_part_of_its_batch_is_written()
    {
        var disk = new SimulatedDisk(1);
        using WriteAheadLog log = WriteAheadLog.Open(disk, LogFixture.Directory, LogFixture.Options with { MaxRecordBytes = 1000 }, out _);
        var one = new GroupScript(1);

        Should.Throw<InvalidOperationException>(() => log.Write([one.Next(1), one.Next(1, commandBytes: 1000)]))
            .Message.ShouldContain("exceeds the limit of 1000");

        log.SizeBytes.ShouldBe(64);
    }

    private static readonly Dictionary<string, PersistRequest> InvalidBatches = new()
    {
        { "entry 3 was written after entry 1", new PersistRequest(1, null, 0, [new Entry(3, 2, EntryKind.Noop, default)], 3, 0, 9, []) },
        {
            "has term 1, the one before has term 2",
            new PersistRequest(1, null, 0, [new Entry(2, 1, EntryKind.Noop, default)], 2, 0, 9, [])
        },
        { "has term 3, but the node's term is 2", new PersistRequest(1, null, 0, [new Entry(2, 3, EntryKind.Noop, default)], 2, 0, 9, []) },
        { "the term decreased from 2 to 1", new PersistRequest(1, HardState.Initial with { Term = 1 }, 0, [], 1, 0, 9, []) },
        { "a truncation from entry 3 on", new PersistRequest(1, null, 3, [], 2, 0, 9, []) },
        { "a truncation from entry -1 on", new PersistRequest(1, null, -1, [], 1, 0, 9, []) },
        { "the last entry should be 7, but is 1", new PersistRequest(1, null, 0, [], 7, 0, 9, []) },
    };

    public static TheoryData<string> InvalidBatchErrors => [.. InvalidBatches.Keys];

    [Theory]
    [MemberData(nameof(InvalidBatchErrors))]
    public void A_batch_that_could_not_be_read_back_is_not_written(string error)
    {
        using WriteAheadLog log = LogFixture.Open(new SimulatedDisk(1), out _);
        log.Write([new PersistRequest(1, HardState.Initial with { Term = 2 }, 0, [new Entry(1, 2, EntryKind.Noop, default)], 1, 0, 1, [])]);

        Should.Throw<InvalidOperationException>(() => log.Write([InvalidBatches[error]])).Message.ShouldContain(error);

        Should.Throw<IOException>(log.Flush);
    }

    [Fact]
    public void A_closed_log_accepts_no_batches()
    {
        WriteAheadLog log = LogFixture.Open(new SimulatedDisk(1), out _);
        log.Close();

        Should.Throw<ObjectDisposedException>(() => log.Write([new GroupScript(1).Next(1)]));
    }

    [Fact]
    public void A_log_in_memory_only_counts_bytes()
    {
        using var log = new MemoryLog();

        log.Write([new GroupScript(1).Next(2, commandBytes: 10)]);
        log.Flush();

        log.SizeBytes.ShouldBe(2 * (10 + Entry.OverheadBytes));
        log.Close();
        Should.Throw<ObjectDisposedException>(log.Flush);
    }
}
