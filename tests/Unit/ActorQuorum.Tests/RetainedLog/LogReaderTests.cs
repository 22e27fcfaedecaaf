using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Durability;

namespace ActorQuorum.Tests.RetainedLog;

/// <summary>Entries are read back from the segments of an open log.</summary>
public sealed class LogReaderTests : IDisposable
{
    private readonly SimulatedDisk _disk = new(1);
    private readonly GroupScript _script = new(0);
    private readonly GroupScript _other = new(1);
    private readonly List<Entry> _expected = [];
    private WriteAheadLog _log;

    public LogReaderTests() => _log = Open();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Reads_follow_new_segments_truncations_compactions_and_resets(bool restarts)
    {
        Func<PersistRequest>[] changes =
        [
            () => _script.Next(30, commandBytes: 100),
            () => _script.Rebase(9),
            () => _script.Next(3, commandBytes: 70, newTerm: true, truncateFrom: 15),
            () => _script.Next(0, truncateFrom: 17),
            () => _script.Next(20, commandBytes: 0),
            () => _script.Reset(25, term: 2),
            () => _script.Next(2, commandBytes: 3000),
            () => _script.Reset(100, term: 2),
            () => _script.Next(12, commandBytes: 100),
        ];
        foreach (var change in changes)
        {
            Write(change());
            if (restarts) Restart();
            foreach (var sizeBytes in new[] { 1, 400, 1 << 20 }) ReadAll(sizeBytes).ShouldBe(_expected.Select(Format));
        }

        _log.Read(0, 100, 112, 1 << 20).ShouldBeEmpty();
    }

    [Fact]
    public void A_read_ends_at_its_last_entry_and_its_size()
    {
        Write(_script.Next(5, commandBytes: 100));
        _log.Read(0, 2, 3, 1 << 20).Select(entry => entry.Index).ShouldBe([2, 3]);
        _log.Read(0, 1, 5, 300).Select(entry => entry.Index).ShouldBe([1, 2, 3]);
    }

    [Fact]
    public void No_bit_of_a_record_can_change_unnoticed()
    {
        Write(_script.Next(3, commandBytes: 20));
        var path = LogFixture.GetPath(1);
        var (start, end, _) = LogFixture.Layout(_disk.Bytes(path)).Where(record => record.Kind == (byte)RecordKind.Entry).ElementAt(1);
        for (var bit = 8 * start; bit < 8 * end; bit++)
        {
            _disk.FlipBit(path, bit / 8, bit % 8);
            _log.Read(0, 1, 2, 1 << 20).Select(Format).ShouldBe([Format(_expected[0])]);
            Should.Throw<StorageDamagedException>(() => _log.Read(0, 2, 3, 1 << 20));
            _disk.FlipBit(path, bit / 8, bit % 8);
        }
    }

    public void Dispose() => _log.Dispose();

    private static string Format(Entry entry) => $"{entry.Index}/{entry.Term} {entry.Kind} {Convert.ToHexString(entry.Payload.Span)}";

    private WriteAheadLog Open() => LogFixture.Open(_disk, out _, segmentSizeBytes: 1000);

    private void Restart()
    {
        _log.Dispose();
        _disk.Crash(CrashMode.LoseUnsynced);
        _log = Open();
    }

    private void Write(PersistRequest change)
    {
        _log.Write([change, _other.Next(1)]);
        _log.Flush();
        _log.TakeTrimJob()?.Invoke();
        if (change.Base is { } start) _expected.RemoveAll(entry => start.IsReset || entry.Index <= start.Index);
        if (change.TruncateFrom > 0) _expected.RemoveAll(entry => entry.Index >= change.TruncateFrom);
        _expected.AddRange(change.Entries);
    }

    private List<string> ReadAll(int sizeBytes)
    {
        List<string> entries = [];
        while (entries.Count < _expected.Count)
        {
            var part = _log.Read(0, _expected[entries.Count].Index, _script.LastIndex, sizeBytes);
            part.ShouldNotBeEmpty();
            entries.AddRange(part.Select(Format));
        }

        return entries;
    }
}
