using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Turns;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Durability.Log;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Searches;

namespace ActorQuorum.Searches.Consensus;

/// <summary>
/// Writes, trims and reopens a log, and compares it with a list. Each history ends with something that the log must refuse.
/// </summary>
internal sealed partial class LogRulesSearch(Random random) : IDisposable
{
    private const string Folder = "/wal";
    private const int MaxCommandBytes = 270;

    private readonly SimulatedDisk _disk = new((ulong)random.Next());
    private readonly MemoryLog _memory = new();
    private readonly WriteAheadLogOptions _options = new()
    {
        ClusterId = 1, Member = new(2), Incarnation = 3, SegmentSizeBytes = random.Pick(400, 1500, 99_999), MaxRecordBytes = 300,
        MemoryBytes = random.Pick(0, 300, 99_999), IsNotable = command => command.Length == MaxCommandBytes,
    };

    private readonly List<Entry> _entries = [];
    private HardState _state = HardState.Initial;
    private LogBase _base = new(0, 0, IsReset: false);
    private WriteAheadLog _log = null!;
    private long _highestIndex;

    private long Last => _base.Index + _entries.Count;
    private PersistRequest Nothing => new(0, null, 0, [], Last, 0, 0, []);
    private List<string> Segments => [.. _disk.Paths.Order(StringComparer.Ordinal)];

    [SearchKind("logrules", seeds: 12)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 150; run++)
        {
            using var search = new LogRulesSearch(random);
            search.Execute();
        }
    }

    public void Dispose()
    {
        _log?.Dispose();
        _memory.Dispose();
    }

    private void Execute()
    {
        _log = WriteAheadLog.Open(_disk, Folder, _options, out _);
        for (var steps = random.Next(1, 20); steps > 0; steps--)
        {
            Write();
            if (random.OneIn(6)) Reopen();
            Read();
        }

        random.Pick<Action>(RefuseWrite, RefuseWrite, FailFlush, LoseSegment, ForgeRecords, ForgeRecords, MixFiles, DamageMarked)();
    }

    private long GetTerm(long index) => _entries.Find(entry => entry.Index == index)?.Term ?? _base.Term;

    private void Write()
    {
        var request = Nothing;
        if (_state.Term == 0 || random.OneIn(3))
            request = request with { State = _state = new(_state.Term + 1, new(2), random.OneIn(2), CoreCluster.View(random.Next(3))) };
        if (random.OneIn(4))
        {
            var index = random.NextInt64(_base.Index, Last + 1) + 1;
            _base = index > Last || random.OneIn(4) ? new(index, _state.Term, IsReset: true) : new(index, GetTerm(index), IsReset: false);
            _entries.RemoveAll(entry => _base.IsReset || entry.Index <= index);
            request = request with { Base = _base };
        }

        if (_entries.Count > 0 && random.OneIn(4))
        {
            request = request with { TruncateFrom = random.Pick(_entries).Index };
            _entries.RemoveAll(entry => entry.Index >= request.TruncateFrom);
        }

        var kept = _entries.Count;
        for (var count = random.Next(4); count > 0; count--)
        {
            var command = new byte[random.Pick(0, 1, 40, MaxCommandBytes)];
            random.NextBytes(command);
            _entries.Add(new(Last + 1, _state.Term, EntryKind.Command, command));
        }

        request = request with { Entries = [.. _entries[kept..]], LastIndex = Last };
        var ended = request.Base is not null && random.OneIn(2) ? _log.EndSegment() : 0;
        _memory.Write([request]);
        _log.Write([request]);
        if (request.Base is not null) Assert.Null(_log.TakeTrimJob());
        if (ended > 0) Assert.True(_log.HasSegmentUpTo(ended));
        _log.Flush();
        _log.TakeTrimJob()?.Invoke();
        if (ended > 0 && _base.Index >= _highestIndex && _highestIndex > 0) Assert.False(_log.HasSegmentUpTo(ended));
        _highestIndex = Math.Max(_highestIndex, Last);
        Assert.Equal(_entries.Sum(entry => entry.SizeBytes), _memory.SizeBytes);
        Assert.Equal(_disk.UsedBytes, _log.SizeBytes);
        Assert.Equal(Segments.SkipLast(1), _log.ClosedSegments.Select(segment => segment.Path));
    }

    private void Read()
    {
        Assert.Empty(_log.Read(0, _highestIndex + 1, long.MaxValue, 999));
        if (!_base.IsReset) Assert.Empty(_log.Read(0, _base.Index, Last, 999));
        if (_entries.Count == 0) return;
        var (from, size) = (random.Pick(_entries).Index, random.Next(1, 600));
        var last = random.NextInt64(from, Last + 1);
        var read = _log.Read(0, from, last, size);
        Assert.InRange(read.Length, 1, last - from + 1);
        Assert.True(read.SkipLast(1).Sum(entry => entry.Payload.Length) < size);
        Assert.Equal(Logs.Text(_entries.Where(entry => entry.Index >= from).Take(read.Length)), Logs.Text(read));
    }

    private void Reopen()
    {
        _log.Dispose();
        _log = WriteAheadLog.Open(_disk, Folder, _options, out var recovered);
        var group = recovered.Groups[0];
        Assert.Equal((_state, _base.Index, _base.Term), (group.State, group.Base.Index, group.Base.Term));
        Assert.Equal(_entries.Select(e => (e.Index, e.Term, e.SizeBytes)), group.Entries.Select(e => (e.Index, e.Term, e.SizeBytes)));
        Assert.True(group.Entries.Sum(entry => entry.Payload.Length) <= _options.MemoryBytes);
        Assert.DoesNotContain(_entries, entry => entry.Payload.Length == MaxCommandBytes && entry.Index > group.LastNotableIndex);
    }
}
