using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Durability.Wal;
using ActorQuorum.TestKit.Disk;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>Writes, trims and reopens a log, and compares it with a list.</summary>
internal sealed class LogHistory(Random random) : IDisposable
{
    public const string Folder = "/wal";
    public const int MaxCommandBytes = 270;

    private readonly MemoryLog _memory = new();
    private readonly List<Entry> _entries = [];
    private LogBase _base = new(0, 0, IsReset: false);
    private long _highestIndex;

    public SimulatedDisk Disk { get; } = new((ulong)random.Next());

    public WriteAheadLogOptions Options { get; } = new()
    {
        ClusterId = 1, Member = new(2), Incarnation = 3, SegmentSizeBytes = random.Pick(400, 1500, 99_999), MaxRecordBytes = 300,
        MemoryBytes = random.Pick(0, 300, 99_999), IsNotable = command => command.Length == MaxCommandBytes,
    };

    public WriteAheadLog Log { get; private set; } = null!;
    public HardState State { get; private set; } = HardState.Initial;
    public LogBase Base => _base;
    public long Last => _base.Index + _entries.Count;
    public PersistRequest Nothing => new(0, null, 0, [], Last, 0, 0, []);
    public List<string> Segments => [.. Disk.Paths.Order(StringComparer.Ordinal)];

    public void Dispose()
    {
        Log?.Dispose();
        _memory.Dispose();
    }

    public void Execute()
    {
        Log = WriteAheadLog.Open(Disk, Folder, Options, out _);
        for (var steps = random.Next(1, 20); steps > 0; steps--)
        {
            Write();
            if (random.OneIn(6)) Reopen();
            Read();
        }
    }

    public long GetTerm(long index) => _entries.Find(entry => entry.Index == index)?.Term ?? _base.Term;

    public PersistRequest CreateAppend(long index, long term, int size = 1) =>
        Nothing with { Entries = [new(index, term, EntryKind.Command, new byte[size])], LastIndex = index };

    public PersistRequest PickContradiction() => random.Pick<PersistRequest>(
        CreateAppend(Last + random.Pick(0, 2), State.Term),
        CreateAppend(Last + 1, random.Pick(State.Term + 1, GetTerm(Last) - 1)),
        Nothing with { State = State with { Term = State.Term - 1 } },
        Nothing with { TruncateFrom = Last + 2, LastIndex = Last + 1 },
        Nothing with { TruncateFrom = _base.Index > 0 ? _base.Index : -1, LastIndex = _base.Index - 1 },
        Nothing with { Base = new(Last + 1, GetTerm(Last), IsReset: false) },
        Nothing with { Base = new(Last, GetTerm(Last) + 1, IsReset: false) },
        Nothing with { Base = new(Last, State.Term + 1, IsReset: true) },
        Nothing with { Base = new(_base.Index - 1, _base.Term, IsReset: true), LastIndex = _base.Index - 1 });

    /// <summary>After a recovery, the log takes its base as final only once a record confirms it.</summary>
    public void ConfirmBase() => Log.Write([Nothing with { Base = _base with { IsReset = false } }]);

    public void Reopen()
    {
        Log.Dispose();
        Log = WriteAheadLog.Open(Disk, Folder, Options, out var recovered);
        var group = recovered.Groups[0];
        Check.Equal((State, _base.Index, _base.Term), (group.State, group.Base.Index, group.Base.Term));
        Check.Equal(_entries.Select(e => (e.Index, e.Term, e.SizeBytes)), group.Entries.Select(e => (e.Index, e.Term, e.SizeBytes)));
        Check.AtMost(group.Entries.Sum(entry => entry.Payload.Length), Options.MemoryBytes);
        Assert.DoesNotContain(_entries, entry => entry.Payload.Length == MaxCommandBytes && entry.Index > group.LastNotableIndex);
    }

    private void Write()
    {
        var request = Nothing;
        if (State.Term == 0 || random.OneIn(3))
        {
            State = new(State.Term + 1, new(2), random.OneIn(2), CoreCluster.View(random.Next(3)));
            request = request with { State = State };
        }

        if (random.OneIn(4))
        {
            var index = random.NextInt64(_base.Index, Last + 1) + 1;
            _base = index > Last || random.OneIn(4) ? new(index, State.Term, IsReset: true) : new(index, GetTerm(index), IsReset: false);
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
            _entries.Add(new(Last + 1, State.Term, EntryKind.Command, command));
        }

        request = request with { Entries = [.. _entries[kept..]], LastIndex = Last };
        var ended = request.Base is not null && random.OneIn(2) ? Log.EndSegment() : 0;
        _memory.Write([request]);
        Log.Write([request]);
        if (request.Base is not null) Log.TakeTrimJob().ShouldBeNull();
        if (ended > 0) Check.That(Log.HasSegmentUpTo(ended), (ended, _base));
        Log.Flush();
        Log.TakeTrimJob()?.Invoke();
        if (ended > 0 && _base.Index >= _highestIndex && _highestIndex > 0) Check.That(!Log.HasSegmentUpTo(ended), (ended, _base));
        _highestIndex = Math.Max(_highestIndex, Last);
        Check.Equal(_entries.Sum(entry => entry.SizeBytes), _memory.SizeBytes);
        Check.Equal(Disk.UsedBytes, Log.SizeBytes);
        Check.Equal(Segments.SkipLast(1), Log.ClosedSegments.Select(segment => segment.Path));
    }

    private void Read()
    {
        Log.Read(0, _highestIndex + 1, long.MaxValue, 999).ShouldBeEmpty();
        if (!_base.IsReset) Log.Read(0, _base.Index, Last, 999).ShouldBeEmpty();
        if (_entries.Count == 0) return;
        var (from, size) = (random.Pick(_entries).Index, random.Next(1, 600));
        var last = random.NextInt64(from, Last + 1);
        var read = Log.Read(0, from, last, size);
        Check.InRange(read.Length, 1, last - from + 1);
        Check.AtMost(read.SkipLast(1).Sum(entry => entry.Payload.Length), size - 1);
        Check.Equal(Logs.Text(_entries.Where(entry => entry.Index >= from).Take(read.Length)), Logs.Text(read));
    }
}
