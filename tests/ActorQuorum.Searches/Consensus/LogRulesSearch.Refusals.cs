using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Durability.Log;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <content>The ends of a history. The forged bytes follow docs/internals/formats.md.</content>
internal sealed partial class LogRulesSearch
{
    private PersistRequest Append(long index, long term, int size = 1) =>
        Nothing with { Entries = [new(index, term, EntryKind.Command, new byte[size])], LastIndex = index };

    private PersistRequest DrawContradiction() => random.Pick<PersistRequest>(
        Append(Last + random.Pick(0, 2), _state.Term),
        Append(Last + 1, random.Pick(_state.Term + 1, GetTerm(Last) - 1)),
        Nothing with { State = _state with { Term = _state.Term - 1 } },
        Nothing with { TruncateFrom = Last + 2, LastIndex = Last + 1 },
        Nothing with { TruncateFrom = _base.Index > 0 ? _base.Index : -1, LastIndex = _base.Index - 1 },
        Nothing with { Base = new(Last + 1, GetTerm(Last), IsReset: false) },
        Nothing with { Base = new(Last, GetTerm(Last) + 1, IsReset: false) },
        Nothing with { Base = new(Last, _state.Term + 1, IsReset: true) },
        Nothing with { Base = new(_base.Index - 1, _base.Term, IsReset: true), LastIndex = _base.Index - 1 });

    /// <summary>After a recovery, the log takes its base as final only once a record confirms it.</summary>
    private void ConfirmBase() => _log.Write([Nothing with { Base = _base with { IsReset = false } }]);

    private void RefuseWrite()
    {
        ConfirmBase();
        var wrong = random.OneIn(2) ? DrawContradiction() : random.Pick<PersistRequest>(
            Append(Last + 1, _state.Term, MaxCommandBytes + 1), Nothing with { LastIndex = Last + 1 },
            Nothing with { State = _state with { Founding = CoreCluster.View(17) } },
            Nothing with { Base = new(_base.Index - 1, _base.Term, IsReset: false) });
        Assert.Throws<InvalidOperationException>(() => _log.Write([wrong]));
        CheckUnusable();
        Reopen();
    }

    private void FailFlush()
    {
        _log.Write([Append(Last + 1, _state.Term)]);
        _disk.FailNextFlush();
        Assert.ThrowsAny<IOException>(random.Pick<Action>(_log.Flush, _log.WriteSyncMark, _log.Close));
        CheckUnusable();
    }

    private void CheckUnusable()
    {
        Assert.ThrowsAny<IOException>(random.Pick<Action>(_log.Flush, _log.WriteSyncMark, _log.Close, () => _log.Write([])));
        Assert.Null(_log.TakeTrimJob());
    }

    private void LoseSegment()
    {
        _log.ThrowIfLost();
        if (random.OneIn(2)) _disk.Unlink(Segments[^1]);
        else Assert.Equal((_state, Last), _log.Abandon(new("other", FileChange.Missing)));
        Assert.Throws<FileLostException>(random.Pick<Action>(_log.ThrowIfLost, _log.WriteSyncMark, _log.Close, ConfirmBase));
        _log.Dispose();
        _log.ThrowIfLost();
        Assert.Throws<ObjectDisposedException>(_log.Flush);
    }

    /// <summary>Damage before a mark is not a torn write.</summary>
    private void DamageMarked()
    {
        if (random.OneIn(2)) _log.WriteSyncMark();
        _log.Write([Append(Last + 1, _state.Term)]);
        var end = _log.SizeBytes - _log.ClosedSegments.Sum(segment => segment.SizeBytes);
        random.Pick<Action>(_log.WriteSyncMark, _log.Close)();
        _disk.FlipBit(Segments[^1], end - random.Next(1, 32), random.Next(8));
        Assert.Throws<StorageDamagedException>(() => _log.Read(0, Last + 1, Last + 1, 99));
        Assert.Throws<StorageDamagedException>(Reopen);
    }

    private void MixFiles()
    {
        _log.Close();
        var other = random.Pick<WriteAheadLogOptions>(
            _options with { ClusterId = 9 }, _options with { Member = new(9) }, _options with { Incarnation = 9 });
        Assert.Throws<DataDirectoryException>(() => WriteAheadLog.Open(_disk, Folder, other, out _));
        var stray = Path.Combine(
            Folder, random.Pick("0000000000000000.wal", "0000000000000999.bak", "00000000000009999.wal", "9.wal", "a.tmp"));
        _disk.Open(stray, create: true).Dispose();
        Reopen();
        Assert.Equal(Path.GetExtension(stray) != ".tmp", _disk.Paths.Contains(stray));
    }

    private void ForgeRecords()
    {
        ConfirmBase();
        _log.Close();
        var (path, segment) = (Segments[^1], _log.EndSegment());
        var end = _disk.Bytes(path).Length;
        byte[] entry = Encode(Last + 1, _state.Term), position = Encode(Last, GetTerm(Last));
        for (var attempt = 0; attempt < 3; attempt++)
        {
            CheckRefusal<StorageDamagedException>(path, DrawContradiction() switch
            {
                { Entries: [var wrong] } => (RecordKind.Entry, [.. Encode(wrong.Index, wrong.Term), 1]),
                { State: { } wrong } => (RecordKind.State, [.. Encode(wrong.Term, 0), 0, 0, 0, 0, 0]),
                { Base: { } wrong } => (RecordKind.Snapshot, [wrong.IsReset ? (byte)2 : (byte)1, .. Encode(wrong.Index, wrong.Term)]),
                var wrong => (RecordKind.Truncation, Encode(wrong.TruncateFrom)),
            });
            CheckRefusal<StorageDamagedException>(path, random.Pick<(RecordKind, byte[])>(
                ((RecordKind)random.Next(1, 8), new byte[random.Pick(0, 7, 9, 16)]),
                (RecordKind.State, [.. Encode(_state.Term, 0), 2, 0, 0, 0, 0]),
                (RecordKind.State, [.. Encode(_state.Term, 0), 1, 1, 0, 0, 0, .. new byte[random.Pick(0, 17)]]),
                (RecordKind.Snapshot, [0, .. random.OneIn(2) ? Encode(Last + 1, GetTerm(Last)) : Encode(Last, GetTerm(Last) + 1)]),
                (RecordKind.Snapshot, [1, .. Encode(-1, 1)]), (RecordKind.Snapshot, [2, .. Encode(Last, -1)]),
                (RecordKind.Batch, Encode(segment + 1, end, end)), (RecordKind.Batch, Encode(segment, end, end + 1)),
                (RecordKind.Batch, Encode(segment, random.Pick(63, end + 1), end))));
            CheckRefusal<NewerFormatException>(path, random.Pick<(RecordKind, byte[])>(
                ((RecordKind)random.Next(100, 256), entry), (RecordKind.Entry, [.. entry, 99]), (RecordKind.Snapshot, [99, .. position]),
                (RecordKind.Entry, [.. entry, 2, .. Encode(0), 99]),
                (RecordKind.LevelEntry, [.. entry, 3, .. FeatureLevel.Encode(FeatureLevel.Current + 1)])));
        }
    }

    private void CheckRefusal<T>(string path, (RecordKind Kind, byte[] Payload) record) where T : Exception
    {
        var files = _disk.Image().ToDictionary();
        _ = SegmentHeader.Read(files[path], path, out var crc);
        byte[] body = [(byte)record.Kind, 0, 0, 0, 0, .. record.Payload];
        files[path] = [.. files[path], .. BitConverter.GetBytes(body.Length), .. BitConverter.GetBytes(Crc32C.Append(crc, body)), .. body];
        var disk = SimulatedDisk.Restore(0, files);
        Assert.Throws<T>(() => WriteAheadLog.Open(disk, Folder, _options, out _));
        Assert.True(disk.Bytes(path).SequenceEqual(files[path]), "a refused file stays as it is");
    }

    private static byte[] Encode(params long[] numbers) => [.. numbers.SelectMany(BitConverter.GetBytes)];
}
