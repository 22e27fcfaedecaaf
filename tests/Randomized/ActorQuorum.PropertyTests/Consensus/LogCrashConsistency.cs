using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// The write-ahead log must recover on a disk that reorders deletions, fails a flush, or loses power while a segment is replaced.
/// </summary>
internal sealed class LogCrashConsistency : IDisposable
{
    private const string Folder = "/wal";

    private readonly Random _random;
    private readonly SimulatedDisk _disk;
    private readonly HeldDisk _files;
    private readonly WriteAheadLogOptions _options;
    private WriteAheadLog _log;
    private long _last;

    private LogCrashConsistency(Random random, int segmentBytes)
    {
        _random = random;
        _disk = new((ulong)random.Next()) { WritesRenamesThrough = false };
        _files = new(_disk);
        _options = new()
        {
            ClusterId = 1, Member = new(2), Incarnation = 3, SegmentSizeBytes = segmentBytes, IsNotable = bytes => bytes.Length == 7,
        };
        _log = WriteAheadLog.Open(_files, Folder, _options, out _);
        _log.Write([Nothing with { State = new(1, new(2), true, []) }]);
    }

    private PersistRequest Nothing => new(0, null, 0, [], _last, 0, 0, []);

    [PropertyTest("wal-crashes", seeds: 2)]
    public static void The_log_recovers_from_reordered_deletes_and_failed_flushes(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 120; run++)
        {
            using var test = new LogCrashConsistency(random, random.Next(300, 900));
            test.Append(random.Next(1, 40), 50);
            random.Pick<Action>(
                test.Trim, test.Restart, test.Misread, test.FindLeftovers, test.FailFlush, test.InterruptRoll,
                test.Rewrite, test.Rewrite, test.DamageFlushed, test.RaiseLevel)();
        }

        using var large = new LogCrashConsistency(random, 64 << 20);
        large.MeasureWrites();
    }

    public void Dispose() => _log.Dispose();

    private void Append(int count, int sizeBytes, EntryKind kind = EntryKind.Command)
    {
        var payload = new byte[sizeBytes];
        ImmutableArray<Entry> entries = [.. Enumerable.Range(1, count).Select(number => new Entry(_last + number, 1, kind, payload))];
        _last += count;
        _log.Write([Nothing with { Entries = entries }]);
        _log.Flush();
    }

    private void Compact()
    {
        _log.Write([Nothing with { Base = new(_last, 1, IsReset: false) }]);
        _log.Flush();
    }

    private RecoveredLog Reopen()
    {
        _log.Dispose();
        _log = WriteAheadLog.Open(_files, Folder, _options, out var recovered);
        return recovered;
    }

    /// <summary>The power fails after each deletion of one job. Any deletion that was not flushed can be undone, in any order.</summary>
    private void Trim()
    {
        Compact();
        var before = _disk.Image();
        _files.AfterDelete = unflushed =>
        {
            var files = _disk.Image().ToDictionary();
            foreach (var path in unflushed.Where(_ => _random.OneIn(2))) files[path] = before[path];
            var disk = SimulatedDisk.Restore(0, files);
            using var log = WriteAheadLog.Open(disk, Folder, _options, out var recovered);
            Check.Equal((_last, disk.UsedBytes), (recovered.Groups[0].LastIndex, log.SizeBytes));
        };
        _log.TakeTrimJob()?.Invoke();
    }

    /// <summary>Truncations and snapshots refer to entries of earlier segments, which the trim then deletes one by one.</summary>
    private void Rewrite()
    {
        var first = 1L;
        for (var left = _random.Next(1, 6); left > 0; left--)
        {
            if (_random.OneIn(2)) _log.EndSegment();
            _last = _random.NextInt64(first, _last + 1);
            var isReset = _random.OneIn(4);
            _log.Write([isReset ? Nothing with { Base = new(_last, 1, IsReset: true) } : Nothing with { TruncateFrom = _last + 1 }]);
            if (isReset) first = _last;
            Append(_random.Pick(0, 0, 3), 50);
        }

        if (_random.OneIn(2)) _log.EndSegment();
        Trim();
    }

    /// <summary>A later batch or a later segment, even an empty segment, proves that an entry was flushed.</summary>
    private void DamageFlushed()
    {
        var path = _disk.Paths[^1];
        var end = _files.LastOpened!.Length;
        if (_random.OneIn(2)) _log.EndSegment();
        Append(1, 50);
        if (_disk.Paths[^1] != path) _disk.Truncate(_disk.Paths[^1], SegmentHeader.SizeBytes);
        _disk.FlipBit(path, end - _random.Next(1, 80));
        Assert.Throws<StorageDamagedException>(Reopen);
    }

    /// <summary>The first release must read commands, and refuse a feature level. It looks only at the kind of a record.</summary>
    private void RaiseLevel()
    {
        const int BytesFromKind = Durability.Wal.Record.HeaderBytes + RecordPayload.EntryHeaderBytes;
        var kind = _random.Pick(Enum.GetValues<EntryKind>());
        Append(1, 0, kind);
        var stored = (RecordKind)_disk.Bytes(_disk.Paths[^1])[^BytesFromKind];
        Check.Equal(kind == EntryKind.FeatureLevel ? RecordKind.LevelEntry : RecordKind.Entry, stored);
    }

    /// <summary>A stopped log deletes nothing, and a start without writes adds nothing.</summary>
    private void Restart()
    {
        Compact();
        var notable = 0L;
        for (var left = _random.Next(4); left > 0; left--)
        {
            var entry = (Size: _random.Pick(7, 8), Kind: _random.Pick(EntryKind.Command, EntryKind.Noop));
            Append(1, entry.Size, entry.Kind);
            if (entry == (7, EntryKind.Command)) notable = _last;
        }

        var hasFailed = _random.OneIn(3);
        if (hasFailed) Assert.Throws<InvalidOperationException>(() => _log.Write([Nothing with { LastIndex = _last + 1 }]));
        else _log.Close();
        _log.TakeTrimJob().ShouldBeNull();
        if (hasFailed) return;
        Check.That(!_files.LastOpened!.HasSpareRoom);
        var sizeBytes = _disk.UsedBytes;
        Check.Equal(notable, Reopen().Groups[0].LastNotableIndex);
        _log.WriteSyncMark();
        _log.Close();
        Check.Equal(sizeBytes, _disk.UsedBytes);
    }

    /// <summary>A read that ends early is no torn write, and a huge file is not loaded.</summary>
    private void Misread()
    {
        _log.EndSegment();
        Compact();
        _log.TakeTrimJob()!();
        _files.ExtraBytes = _random.Pick(_random.Next(1, 99), int.MaxValue);
        Assert.Throws(_files.ExtraBytes == int.MaxValue ? typeof(StorageDamagedException) : typeof(IOException), Reopen);
        Assert.DoesNotContain(_disk.Paths, _disk.IsOpen);
    }

    /// <summary>The operator learns of other files. A temporary file that could not be deleted does not become part of a segment.</summary>
    private void FindLeftovers()
    {
        var next = SegmentHeader.GetFileName(_log.EndSegment() + 1);
        var path = Path.Combine(Folder, _random.Pick($"{next}.tmp", $"{next}.old", $"x{next[1..]}"));
        using (var file = _disk.Open(path, create: true)) file.Append(new byte[9]);
        _files.HeldPath = Path.GetExtension(path) == ".tmp" && _random.OneIn(2) ? path : null;
        Check.Equal(_files.HeldPath is null, Reopen().Notes.Any(note => note.Contains(path, StringComparison.Ordinal)));
        Append(20, 50);
        Check.Equal(_last, Reopen().Groups[0].LastIndex);
    }

    private void FailFlush()
    {
        _disk.FailNextFlush();
        Assert.ThrowsAny<IOException>(() => Append(1, 50));
        CheckRecoveryIsDurable();
    }

    private void InterruptRoll()
    {
        _log.EndSegment();
        _disk.LosePowerAfter(_random.Next(10));
        Assert.ThrowsAny<IOException>(() => Append(60, 50));
        CheckRecoveryIsDurable();
        Append(20, 50);
        Trim();
    }

    private void CheckRecoveryIsDurable()
    {
        _disk.Crash(CrashMode.ProcessOnly);
        _last = Reopen().Groups[0].LastIndex;
        Append(_random.Next(2), 50);
        _disk.Crash(CrashMode.LoseUnsynced);
        Check.Equal(_last, Reopen().Groups[0].LastIndex);
    }

    private void MeasureWrites()
    {
        var file = _files.LastOpened!;
        for (var left = 20; left > 0; left--) Append(1, _random.Next(999));
        Check.That(
            file is { Growths: 1, CachedBytes: > 0 }, "small writes use preallocated space, and stay in the cache",
            (file.Growths, file.CachedBytes));
        var zeroed = file.ZeroedBytes;
        Append(24, _random.Next(200_000, 220_000));
        Check.InRange(file.LargestAppendBytes, 1 << 20, (4 << 20) + 230_000);
        Check.Equal((zeroed, 0), (file.ZeroedBytes, file.CachedBytes));
    }
}
