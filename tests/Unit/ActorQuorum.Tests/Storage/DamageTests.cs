using System.Buffers.Binary;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Durability;

[Trait("Row", "RP-7")]
public sealed class DamageTests
{
    private static readonly string FirstSegment = LogFixture.GetPath(1);

    [Fact]
    [Trait("Length", "long")]
    public void A_log_truncated_at_any_byte_keeps_the_complete_records_and_accepts_new_ones()
    {
        LogFixture fixture = LogFixture.FourBatches();
        byte[] whole = fixture.Disk.Bytes(FirstSegment);
        var records = LogFixture.Layout(whole);
        records.Count(record => record.Kind == 1).ShouldBe(4);

        for (int length = 64; length <= whole.Length; length++)
        {
            SimulatedDisk disk = CreateDisk(whole[..length]);
            using WriteAheadLog log = LogFixture.Open(disk, out RecoveredLog recovered);

            int kept = records.Count(record => record.End <= length && record.Kind != 1);
            LogModel.Text(recovered).ShouldBe(fixture.Model.After(kept), $"cut at {length}");
            bool isBoundary = length == 64 || records.Any(record => record.End == length);
            recovered.Notes.Count.ShouldBe(isBoundary ? 0 : 1, $"cut at {length}");
            ShouldAcceptWrites(disk, log, recovered);
        }
    }

    [Fact]
    public void A_log_truncated_within_its_first_header_is_refused()
    {
        byte[] whole = LogFixture.FourBatches().Disk.Bytes(FirstSegment);

        for (int length = 0; length < 64; length++)
            ShouldBeDamaged(CreateDisk(whole[..length])).Offset.ShouldBe(0);
    }

    [Fact]
    public void Any_flipped_bit_below_the_synced_mark_is_refused_with_file_and_offset()
    {
        byte[] whole = LogFixture.FourBatches().Disk.Bytes(FirstSegment);
        var records = LogFixture.Layout(whole);
        long mark = LogFixture.HighestMark(whole);
        mark.ShouldBe(records.Last(record => record.Kind == 1).Start);

        for (int at = 0; at < mark; at++)
        {
            for (int bit = 0; bit < 8; bit++)
            {
                SimulatedDisk disk = CreateDisk(whole);
                disk.FlipBit(FirstSegment, at, bit);

                StorageDamagedException refusal = ShouldBeDamaged(disk);

                refusal.File.ShouldBe(FirstSegment);
                int start = at < 64 ? 0 : records.Single(record => at >= record.Start && at < record.End).Start;
                refusal.Offset.ShouldBe(start, $"bit {bit} of {at}");
                refusal.Message.ShouldContain($"{FirstSegment} at offset {refusal.Offset}");
            }
        }
    }

    [Fact]
    public void Any_flipped_bit_above_the_synced_mark_truncates_the_log()
    {
        LogFixture fixture = LogFixture.FourBatches();
        byte[] whole = fixture.Disk.Bytes(FirstSegment);
        var records = LogFixture.Layout(whole);

        for (int at = (int)LogFixture.HighestMark(whole); at < whole.Length; at++)
        {
            for (int bit = 0; bit < 8; bit++)
            {
                SimulatedDisk disk = CreateDisk(whole);
                disk.FlipBit(FirstSegment, at, bit);

                using WriteAheadLog log = LogFixture.Open(disk, out RecoveredLog recovered);

                int kept = records.Count(record => record.End <= at && record.Kind != 1);
                LogModel.Text(recovered).ShouldBe(fixture.Model.After(kept), $"bit {bit} of {at}");
                recovered.Notes.ShouldHaveSingleItem().ShouldStartWith("Removed an incomplete write of ");
                if (bit == 0)
                    ShouldAcceptWrites(disk, log, recovered);
            }
        }
    }

    [Fact]
    public void Any_flipped_bit_before_an_explicit_sync_mark_is_refused()
    {
        var fixture = LogFixture.FourBatches(mark: true);
        var whole = fixture.Disk.Bytes(FirstSegment);
        var mark = LogFixture.Layout(whole)[^1].Start;

        for (var at = 0; at < whole.Length; at++)
        {
            var disk = CreateDisk(whole);
            disk.FlipBit(FirstSegment, at, at % 8);

            if (at < mark) ShouldBeDamaged(disk);
            else LogFixture.Open(disk, out _).Dispose();
        }
    }

    [Fact]
    public void After_a_clean_stop_any_flipped_bit_is_refused_or_loses_only_the_stop_mark()
    {
        LogFixture fixture = LogFixture.FourBatches(cleanStop: true);
        byte[] whole = fixture.Disk.Bytes(FirstSegment);
        int stop = LogFixture.Layout(whole)[^1].Start;
        whole[stop + 8].ShouldBe((byte)5);

        for (int at = 0; at < whole.Length; at++)
        {
            SimulatedDisk disk = CreateDisk(whole);
            disk.FlipBit(FirstSegment, at, at % 8);

            if (at < stop)
            {
                ShouldBeDamaged(disk);
                continue;
            }

            LogFixture.Open(disk, out RecoveredLog recovered).Dispose();
            LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
            recovered.Notes.Count.ShouldBe(1);
        }
    }

    [Fact]
    public void Damage_in_a_segment_that_has_a_successor_is_refused_even_in_its_last_batch()
    {
        LogFixture fixture = SeveralSegments();
        byte[] whole = fixture.Disk.Bytes(LogFixture.GetPath(2));
        IReadOnlyDictionary<string, byte[]> image = fixture.Disk.Image();

        for (int at = 0; at < whole.Length; at++)
        {
            SimulatedDisk disk = SimulatedDisk.Restore(1, image);
            disk.FlipBit(LogFixture.GetPath(2), at, at % 8);
            ShouldBeDamaged(disk).File.ShouldBe(LogFixture.GetPath(2));
        }

        for (int length = 0; length < whole.Length; length++)
        {
            SimulatedDisk disk = SimulatedDisk.Restore(1, image);
            disk.Truncate(LogFixture.GetPath(2), length);
            ShouldBeDamaged(disk).File.ShouldBe(LogFixture.GetPath(2));
        }
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_gap_between_segments_is_refused(long missing)
    {
        LogFixture fixture = SeveralSegments();
        fixture.Disk.Delete(LogFixture.GetPath(missing));

        ShouldBeDamaged(fixture.Disk).File.ShouldBe(LogFixture.GetPath(missing));
    }

    [Fact]
    public void A_misnamed_segment_is_refused()
    {
        LogFixture fixture = SeveralSegments();
        int last = fixture.Disk.List(LogFixture.Directory).Count;
        fixture.Disk.Rename(LogFixture.GetPath(last), LogFixture.GetPath(last - 1));

        ShouldBeDamaged(fixture.Disk).Message.ShouldContain($"has the name of segment {last - 1}, but the content of segment {last}");
    }

    [Fact]
    public void A_segment_of_another_node_is_refused()
    {
        SimulatedDisk disk = LogFixture.FourBatches().Disk;

        foreach (WriteAheadLogOptions other in new[]
        {
            LogFixture.Options with { ClusterId = 0xC2 },
            LogFixture.Options with { Member = new MemberId(0xA2) },
            LogFixture.Options with { Incarnation = 0x12 },
        })
        {
            Should.Throw<DataDirectoryException>(() => WriteAheadLog.Open(disk, LogFixture.Directory, other, out _))
                .Message.ShouldContain("belongs to member a1 of cluster 00000000000000c1");
        }
    }

    [Fact]
    public void A_huge_length_allocates_no_memory()
    {
        byte[] whole = LogFixture.FourBatches().Disk.Bytes(FirstSegment);
        int last = LogFixture.Layout(whole)[^1].Start;
        BinaryPrimitives.WriteUInt32LittleEndian(whole.AsSpan(last), uint.MaxValue);
        SimulatedDisk disk = CreateDisk(whole);
        long before = GC.GetAllocatedBytesForCurrentThread();

        LogFixture.Open(disk, out RecoveredLog recovered).Dispose();

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(1 << 20);
        recovered.Notes.ShouldHaveSingleItem().ShouldContain("length is 4294967295");
    }

    [Fact]
    public void A_huge_number_of_founding_members_allocates_no_memory()
    {
        byte[] payload = new byte[21];
        BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(17), int.MaxValue);
        SimulatedDisk disk = CreateDisk(WithRecord(3, payload));
        long before = GC.GetAllocatedBytesForCurrentThread();

        ShouldBeDamaged(disk).Message.ShouldContain("a state record is malformed");

        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(1 << 20);
    }

    [Theory]
    [InlineData(2, 16, "an entry record is malformed")]
    [InlineData(3, 20, "a state record is malformed")]
    [InlineData(4, 7, "a truncation record is malformed")]
    [InlineData(1, 24, "a mark belongs to another position")]
    [InlineData(5, 23, "a mark belongs to another position")]
    [InlineData(2, 17, "entry 0 was written after entry 0")]
    [InlineData(4, 8, "a truncation from entry 0 on")]
    public void An_invalid_record_with_a_valid_checksum_is_refused(byte kind, int payloadBytes, string message)
    {
        ShouldBeDamaged(CreateDisk(WithRecord(kind, new byte[payloadBytes]))).Message.ShouldContain(message);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    [InlineData(255)]
    public void An_unknown_kind_of_record_is_refused_without_changes(byte kind)
    {
        byte[] bytes = WithRecord(kind, [1, 2, 3]);
        SimulatedDisk disk = CreateDisk(bytes);

        Should.Throw<NewerFormatException>(() => LogFixture.Open(disk, out _))
            .Message.ShouldContain($"written by a newer version of ActorQuorum: a record has the unknown kind {kind}");

        disk.Bytes(FirstSegment).ShouldBe(bytes);
    }

    [Fact]
    public void A_newer_format_is_refused_without_changes()
    {
        byte[] whole = LogFixture.FourBatches().Disk.Bytes(FirstSegment);
        whole[8] = 2;
        BinaryPrimitives.WriteUInt32LittleEndian(whole.AsSpan(60), Crc32C.Append(0, whole.AsSpan(0, 60)));
        SimulatedDisk disk = CreateDisk(whole);

        Should.Throw<NewerFormatException>(() => LogFixture.Open(disk, out _))
            .Message.ShouldContain("the log has format 2, but this release only reads format 1");

        disk.Bytes(FirstSegment).ShouldBe(whole);
    }

    [Fact]
    public void A_mark_within_the_bytes_of_a_command_is_ignored()
    {
        var fixture = new LogFixture();
        using (WriteAheadLog log = LogFixture.Open(fixture.Disk, out _))
        {
            fixture.Write(log, new GroupScript(1).Next(1));
            log.Flush();
            fixture.Write(log, new GroupScript(2).Next(1));
            // The command contains a valid batch header of the same segment, as if the store held a backup of the log.
            byte[] bytes = fixture.Disk.Bytes(FirstSegment);
            var header = LogFixture.Layout(bytes).Last(record => record.Kind == 1);
            LogFixture.HighestMark(bytes).ShouldBe(header.Start);
            var entry = new Entry(2, 1, EntryKind.Command, bytes.AsMemory(header.Start..header.End));
            fixture.Write(log, new PersistRequest(1, null, 0, [entry], 2, 0, 3, []));
        }

        // Damage every real mark, including the first batch's. Only the embedded copy remains valid, and it claims that the first
        // batch was flushed.
        foreach (var header in LogFixture.Layout(fixture.Disk.Bytes(FirstSegment)).Where(record => record.Kind == 1).ToList())
            fixture.Disk.FlipBit(FirstSegment, header.Start + 20);

        LogFixture.Open(fixture.Disk, out RecoveredLog recovered).Dispose();
        recovered.Notes.ShouldHaveSingleItem().ShouldContain($"{FirstSegment}:64");
    }

    [Fact]
    public void Temporary_files_are_deleted_and_unrelated_files_are_kept()
    {
        LogFixture fixture = LogFixture.FourBatches();
        string tempPath = LogFixture.GetPath(2) + ".tmp";
        fixture.Disk.Open(tempPath, create: true).Dispose();
        fixture.Disk.Open(Path.Combine(LogFixture.Directory, "notes.txt"), create: true).Dispose();

        LogFixture.Open(fixture.Disk, out RecoveredLog recovered).Dispose();

        fixture.Disk.List(LogFixture.Directory).ShouldBe(["0000000000000001.wal", "notes.txt"]);
        recovered.Notes.Count.ShouldBe(2);
        LogModel.Text(recovered).ShouldBe(fixture.Model.After(fixture.Model.Count));
    }

    private static StorageDamagedException ShouldBeDamaged(SimulatedDisk disk) =>
        Should.Throw<StorageDamagedException>(() => LogFixture.Open(disk, out _));

    private static SimulatedDisk CreateDisk(byte[] segment) =>
        SimulatedDisk.Restore(1, new Dictionary<string, byte[]> { [FirstSegment] = segment });

    /// <summary>Checks that the truncated log accepts new records, and still has them after a crash.</summary>
    private static void ShouldAcceptWrites(SimulatedDisk disk, WriteAheadLog log, RecoveredLog recovered)
    {
        var script = new GroupScript(1, recovered.Groups.GetValueOrDefault(1));
        log.Write([script.Next(1, newTerm: true)]);
        log.Flush();
        disk.Crash(CrashMode.LoseUnsynced);
        LogFixture.Open(disk, out RecoveredLog recoveredAgain).Dispose();
        recoveredAgain.Groups[1].Entries.Count.ShouldBe((int)script.LastIndex);
        recoveredAgain.Notes.ShouldBeEmpty();
    }

    private static byte[] WithRecord(byte kind, byte[] payload)
    {
        byte[] bytes = LogFixture.FourBatches().Disk.Bytes(FirstSegment)[..64];
        uint crc = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(60));
        byte[] record = new byte[13 + payload.Length];
        BinaryPrimitives.WriteInt32LittleEndian(record, 5 + payload.Length);
        record[8] = kind;
        record[9] = 1;
        payload.CopyTo(record, 13);
        BinaryPrimitives.WriteUInt32LittleEndian(record.AsSpan(4), Crc32C.Append(crc, record.AsSpan(8)));
        return [.. bytes, .. record];
    }

    private static LogFixture SeveralSegments()
    {
        var fixture = new LogFixture();
        var one = new GroupScript(1);
        using WriteAheadLog log = LogFixture.Open(fixture.Disk, out _, segmentSizeBytes: 300);
        for (int i = 0; i < 8; i++)
        {
            fixture.Write(log, one.Next(2, newTerm: i % 3 == 0));
            log.Flush();
        }

        fixture.Disk.List(LogFixture.Directory).Count.ShouldBeGreaterThan(3);
        return fixture;
    }
}
