using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// The files of the write-ahead log meet power failures, corruption and other programs. The log must keep each flushed entry, or refuse to
/// open.
/// </summary>
internal sealed class LogDurability : IDisposable
{
    private const string Folder = "/wal";
    private const int MarkBytes = 37;
    private const int EntryBytes = 30;

    private readonly Random _random;
    private readonly SimulatedDisk _disk;
    private readonly HeldDisk _files;
    private readonly WriteAheadLogOptions _options;
    private readonly int _commandBytes;
    private readonly List<Entry> _entries = [];
    private WriteAheadLog _log;
    private int _flushed;
    private int _compacted;

    private LogDurability(Random random, int commandBytes)
    {
        _random = random;
        _commandBytes = commandBytes;
        _disk = new((ulong)random.Next());
        _files = new(_disk);
        _options = new()
        {
            ClusterId = 1, Member = new(2), Incarnation = 3, SegmentSizeBytes = random.Next(8, 24) * commandBytes,
            MemoryBytes = random.Pick(0, long.MaxValue),
        };
        _log = WriteAheadLog.Open(_files, Folder, _options, out _);
    }

    private PersistRequest Nothing => new(0, null, 0, [], _entries.Count, 0, 0, []);

    private long LastSegmentBytes => _log.SizeBytes - _log.ClosedSegments.Sum(segment => segment.SizeBytes);

    [PropertyTest("wal-durability", seeds: 4)]
    public static void The_log_keeps_each_flushed_entry_or_refuses_to_open(ulong seed)
    {
        var random = new Random((int)seed);
        using var large = new LogDurability(random, random.Next(150_000, 250_000));
        large.Fill(entries: 30);
        large.Reopen();
        for (var run = 0; run < 60; run++)
        {
            using var test = new LogDurability(random, commandBytes: 50);
            test.Explore();
        }
    }

    public void Dispose() => _log.Dispose();

    private void Explore()
    {
        Fill(_random.Next(1, 60));
        if (_random.OneIn(2)) Compact(_random.Next(_flushed));
        if (_random.OneIn(2)) Reopen();
        _random.Pick<Action>(CutPower, CutPower, DamageFiles, DamageEntry, HoldSegment, ReadDuringTrim, TearWrite, Reset)();
    }

    private void Fill(int entries)
    {
        _log.Write([Nothing with { State = new(1, new(2), true, []) }]);
        Append(entries);
        foreach (var (_, sizeBytes) in _log.ClosedSegments)
            sizeBytes.ShouldBeLessThan(_options.SegmentSizeBytes + _commandBytes + EntryBytes + MarkBytes);
        _disk.Paths.Count(_disk.IsOpen).ShouldBe(1);
    }

    private void Append(int count, bool allowsLevels = true)
    {
        for (var left = count; left > 0; left--)
        {
            var command = new byte[_commandBytes];
            _random.NextBytes(command.AsSpan(^16..));
            _entries.Add(allowsLevels && _random.OneIn(9)
                ? new(_entries.Count + 1, 1, EntryKind.FeatureLevel, FeatureLevel.Encode(2))
                : new(_entries.Count + 1, 1, EntryKind.Command, command));
        }

        _log.Write([Nothing with { Entries = [.. _entries[^count..]] }]);
        _log.Flush();
        _flushed = _entries.Count;
    }

    private void Compact(int index)
    {
        _compacted = index;
        _log.Write([Nothing with { Base = new(index, Math.Min(index, 1), IsReset: false) }]);
        _log.Flush();
        _log.TakeTrimJob()?.Invoke();
    }

    /// <summary>A node acknowledges what it has recovered, so that counts as flushed.</summary>
    private RecoveredLog Reopen()
    {
        _log.Dispose();
        _log = WriteAheadLog.Open(_files, Folder, _options, out var recovered);
        var group = recovered.Groups[0];
        group.Base.Index.ShouldBeLessThanOrEqualTo(_compacted);
        group.LastIndex.ShouldBeInRange(_flushed, _entries.Count);
        _entries.RemoveAll(entry => entry.Index > group.LastIndex);
        _flushed = _entries.Count;
        foreach (var entry in group.Entries)
        {
            var isUnloaded = _options.MemoryBytes == 0 && entry.Kind == EntryKind.Command;
            var read = isUnloaded ? _log.Read(0, entry.Index, entry.Index, 1)[0] : entry;
            var written = _entries[(int)entry.Index - 1];
            Check.Equal(written.Kind, entry.Kind);
            Check.That(read.Payload.Span.SequenceEqual(written.Payload.Span), (read, written));
        }

        _log.SizeBytes.ShouldBe(_disk.UsedBytes);
        return recovered;
    }

    private void CutPower()
    {
        for (var cuts = 0; cuts < 6; cuts++)
        {
            _disk.LosePowerAfter(_random.Next(30));
            try
            {
                Reopen();
                if (_random.OneIn(3)) _log.EndSegment();
                Append(_random.Pick(1, 1, 9));
                if (_random.OneIn(2)) Compact(_random.Next(_compacted, _flushed + 1));
            }
            catch (IOException failure)
            {
                failure.Message.ShouldStartWith("The power is off");
            }

            _disk.Crash(_random.OneIn(2) ? CrashMode.ProcessOnly : _random.Pick(Enum.GetValues<CrashMode>()));
        }

        Reopen();
    }

    /// <summary>Returns the size of the last segment, which then ends with a durable mark.</summary>
    private int MarkEnd()
    {
        if (_random.OneIn(2))
        {
            _log.Close();
            _disk.Paths.Any(_disk.IsOpen).ShouldBeFalse();
            return (int)LastSegmentBytes;
        }

        _log.WriteSyncMark();
        _log.Flush();
        var steps = _disk.Steps;
        _log.Write([Nothing]);
        _log.WriteSyncMark();
        _log.Flush();
        _disk.Steps.ShouldBe(steps, "an idle log must leave the disk alone");
        return (int)LastSegmentBytes;
    }

    private void DamageFiles()
    {
        var end = MarkEnd();
        _disk.Crash(CrashMode.LoseUnsynced);
        var paths = _disk.Paths;
        var any = _random.Pick(paths);
        Refuse<StorageDamagedException>(files => files[paths[^1]][end - MarkBytes - _random.Next(1, 30)] ^= 1);
        Refuse<StorageDamagedException>(files => files[any][_random.Next(SegmentHeader.SizeBytes)] ^= 1);
        Refuse<StorageDamagedException>(files => files[any] = files[any][.._random.Next(SegmentHeader.SizeBytes)]);
        Refuse<NewerFormatException>(files =>
        {
            files[any][8] = (byte)_random.Next(2, 256);
            BitConverter.GetBytes(Crc32C.Append(0, files[any].AsSpan(0, 60))).CopyTo(files[any], 60);
        });
        if (paths.Length < 3) return;
        var closed = _random.Pick(paths[..^1]);
        Refuse<StorageDamagedException>(files => files[closed][_random.Next(_random.Pick(170, files[closed].Length))] ^= 1);
        Refuse<StorageDamagedException>(files => files[any] = files[any == paths[1] ? paths[2] : paths[1]][..SegmentHeader.SizeBytes]);
        Refuse<StorageDamagedException>(files =>
        {
            // A crash can leave the last segment without records. Its header must then reveal what is missing.
            files[paths[^1]] = files[paths[^1]][..SegmentHeader.SizeBytes];
            if (_random.OneIn(3)) files[paths[^2]] = files[paths[^2]][..^(EntryBytes + _commandBytes)];
            else foreach (var path in paths[_random.Pick(0, paths.Length - 2)..^1]) files.Remove(path);
        });
    }

    private void Refuse<T>(Action<Dictionary<string, byte[]>> damage) where T : Exception
    {
        var files = _disk.Image().ToDictionary();
        damage(files);
        var disk = SimulatedDisk.Restore(0, files);
        Assert.Throws<T>(() => WriteAheadLog.Open(disk, Folder, _options, out _));
        disk.Paths.Any(disk.IsOpen).ShouldBeFalse();
    }

    /// <summary>The disk returns a changed record, or the intact record of another entry.</summary>
    private void DamageEntry()
    {
        _log.EndSegment();
        Append(2, allowsLevels: false);
        var path = _disk.Paths[^1];
        var bytes = _disk.Bytes(path);
        var size = EntryBytes + _commandBytes;
        var wrong = bytes[^(2 * size)..^size];
        if (_random.OneIn(2)) wrong[_random.Next(_random.Pick(4, size))] ^= 0x80;
        for (var bit = 0; bit < 8 * size; bit++)
        {
            var at = bytes.Length - size + (bit / 8);
            if (((bytes[at] ^ wrong[bit / 8]) & (1 << (bit % 8))) != 0) _disk.FlipBit(path, at, bit % 8);
        }

        _log.Read(0, _flushed - 1, _flushed, 999).ShouldHaveSingleItem().Index.ShouldBe(_flushed - 1);
        Assert.Throws<StorageDamagedException>(() => _log.Read(0, _flushed, _flushed, 999));
    }

    private void HoldSegment()
    {
        _files.HeldPath = _random.Pick(_disk.Paths);
        var ended = _log.EndSegment();
        Compact(_flushed);
        _log.DeleteSegments([]).ShouldBe(_files.HeldPath);
        WriteAheadLog.Open(SimulatedDisk.Restore(0, _disk.Image()), Folder, _options, out _).Dispose();
        _files.HeldPath = null;
        _log.DeleteSegments([]).ShouldBeNull();
        _disk.Crash(CrashMode.LoseUnsynced);
        _log.HasSegmentUpTo(ended).ShouldBeFalse("erased entries must not come back");
    }

    private void ReadDuringTrim()
    {
        _log.EndSegment();
        _files.BeforeOpenRead = () => Compact(_flushed);
        _log.Read(0, _random.Next(_compacted, _flushed) + 1, _flushed, 999).ShouldBeEmpty();
    }

    private void TearWrite()
    {
        _disk.Crash(CrashMode.ProcessOnly);
        Reopen().Notes.ShouldBeEmpty();
        Append(1, allowsLevels: false);
        _flushed--;
        _log.Dispose();
        _disk.Truncate(_disk.Paths[^1], LastSegmentBytes - _random.Next(1, EntryBytes + _commandBytes));
        Reopen().Notes.ShouldHaveSingleItem("the operator must learn of a removed write");
    }

    /// <summary>A received snapshot frees the whole log. Records without entries must fill no segment beyond its limit either.</summary>
    private void Reset()
    {
        var obsolete = _disk.Paths;
        _log.Write([Nothing with { Base = new(_flushed, 1, IsReset: true) }]);
        Compact(_flushed);
        _disk.Paths.Intersect(obsolete).ShouldBeEmpty();
        var request = _random.Pick(
            Nothing with { State = new(1, new(2), true, []) }, Nothing with { TruncateFrom = _flushed + 1 },
            Nothing with { Base = new(_flushed, 1, IsReset: false) });
        _log.Write([.. Enumerable.Repeat(request, _random.Next(100))]);
        LastSegmentBytes.ShouldBeLessThan(_options.SegmentSizeBytes + MarkBytes);
        Reopen();
    }
}
