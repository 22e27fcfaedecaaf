using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Durability;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Models;

/// <summary>Corrupts random files. Each reader must then report the corruption, or return exactly what was written.</summary>
public sealed class CorruptionTests
{
    private Random _random = null!;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(1)]
    [InlineData(2)]
    public void Corruption_is_never_taken_for_data(int seed)
    {
        _random = new(seed);
        for (var round = 0; round < 200; round++) DamageLog();
        for (var round = 0; round < 40; round++) DamageStore();
    }

    private static void RequireSameOrDamaged(string expected, Func<string> read)
    {
        try
        {
            read().ShouldBe(expected);
        }
        catch (Exception e) when (e is IOException or DataDirectoryException or ValueUnavailableException)
        {
            e.Message.ShouldNotBeEmpty();
        }
    }

    private static string ReadAll(WriteAheadLog log, long last)
    {
        List<Entry> entries = [];
        while (entries.Count < last) entries.AddRange(log.Read(group: 0, entries.Count + 1, last, sizeBytes: 200));
        return string.Join(' ', entries.Select(entry => $"{entry.Index}/{entry.Term}/{Convert.ToHexString(entry.Payload.Span)}"));
    }

    private void DamageLog()
    {
        var node = new LogFixture();
        var script = new GroupScript(0);
        using var log = LogFixture.Open(node.Disk, out _, segmentSizeBytes: _random.Pick(300, 1000));
        for (var batch = 0; batch < 12; batch++)
        {
            var from = script.LastIndex > 0 && _random.OneIn(5) ? 1 + _random.NextInt64(script.LastIndex) : 0;
            node.Write(log, script.Next(1 + _random.Next(3), _random.Next(40), newTerm: from > 0, from));
            log.Flush();
        }

        var entries = ReadAll(log, script.LastIndex);
        if (_random.OneIn(10))
        {
            node.Disk.Unlink(node.Disk.FilesUnder(LogFixture.Directory)[^1].Path);
            Should.Throw<FileLostException>(
                _random.Pick<Action>(log.WriteSyncMark, log.Close, log.ThrowIfLost, () => node.Write(log, script.Next(1))));
            return;
        }

        // After a pause or a clean stop, damage to the last batch is no torn write.
        if (_random.OneIn(2))
        {
            log.WriteSyncMark();
            log.Flush();
        }
        else
        {
            _random.Pick<Action>(log.Close, log.Dispose)();
            if (_random.OneIn(2)) node.Disk.Crash(CrashMode.LoseUnsynced);
            LogFixture.Open(node.Disk, out _).Close();
            node.Disk.Crash(CrashMode.LoseUnsynced);
            entries = null;
        }

        var files = node.Disk.FilesUnder(LogFixture.Directory);
        var (path, length) = _random.Pick(files);

        // Only the leader can notice that the end of a log is gone, and only a snapshot that its start is. The log itself assumes that
        // a disk keeps what it has flushed (docs/reference/key-value-store.md, "Assumptions").
        switch (path == files[^1].Path ? 0 : _random.Next(path == files[0].Path ? 3 : 5))
        {
            case < 2: node.Disk.FlipBit(path, _random.Next(length), _random.Next(8)); break;
            case 2:
                node.Disk.Truncate(path, _random.Pick(_random.Next(length), _random.Pick(LogFixture.Layout(node.Disk.Bytes(path))).Start));
                break;
            case 3: node.Disk.Unlink(path); break;
            default:
                log.Dispose();
                node.Disk.Rename(files[^1].Path, path);
                entries = null;
                break;
        }

        if (entries is not null) RequireSameOrDamaged(entries, () => ReadAll(log, script.LastIndex));
        RequireSameOrDamaged(node.Model.After(node.Model.Count), () =>
        {
            LogFixture.Open(SimulatedDisk.Restore(1, node.Disk.Image()), out var recovered).Dispose();
            return LogModel.Text(recovered);
        });
    }

    private void DamageStore()
    {
        var hasIndexFiles = _random.OneIn(2);
        var node = hasIndexFiles ? IndexFixture.Create() : new ValueFixture();
        for (var i = 0; i < 30; i++) node.Put(ValueFixture.Key(_random.Next(20)), ValueFixture.Text($"{i}", _random.Pick(5, 300, 1500)));
        _ = hasIndexFiles ? node.Flush() : node.TakeSnapshot();
        var state = Describe(node.Store);
        var values = ReadValues();
        node.Restart();
        (ReadValues(), Transfer()).ShouldBe((values, state));
        var path = _random.Pick(Array.FindAll(node.Disk.Paths, next => node.Disk.Bytes(next).Length > 0));
        var at = _random.Next(node.Disk.Bytes(path).Length);
        if (_random.OneIn(5)) node.Disk.Truncate(path, at);
        else node.Disk.FlipBit(path, at, _random.Next(8));

        RequireSameOrDamaged(state, () =>
        {
            node.Restart();
            if (node.Snapshots.Newest is null) throw new IOException(node.Notes[0]);
            RequireSameOrDamaged(values, ReadValues);
            RequireSameOrDamaged(state, Transfer);
            RequireSameOrDamaged(state, () => Describe(node.Store));
            _ = hasIndexFiles ? node.Merge(movesValues: true) : 0;
            return Describe(node.Store);
        });

        static string Describe(KeyValueStore store) => Convert.ToBase64String(StateStream.Of(store).Bytes);

        string ReadValues() => string.Join(' ', Enumerable.Range(0, 20).Select(key => node.Get(ValueFixture.Key(key))));

        string Transfer()
        {
            using var reader = new SnapshotReader(node.Snapshots.Open(node.Snapshots.Newest!), "transfer", withHash: true);
            var receiver = new KeyValueStore();
            var restore = receiver.BeginRestore();
            restore.Read(reader);
            reader.Finish();
            restore.Install();
            return Describe(receiver);
        }
    }
}
