using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// Compares the Raft core's log with a list, while entries are evicted from memory, and disk writes and reads complete late.
/// </summary>
internal sealed class RaftLogModel(Random random)
{
    private readonly LogCursor _cursor = new(MemberId.None);
    private readonly List<LogRead> _reads = [];
    private readonly List<Entry> _stored = [];
    private readonly Queue<(long Last, long Generation, long Cuts)> _writes = [];

    /// <summary>The entries by their index, including the compacted ones.</summary>
    private readonly List<Entry> _all = [Logs.CreateEntry(0, 0)];

    private (int From, int Last, int SizeBytes) _wanted;
    private (ImmutableArray<Entry> Entries, int Cuts) _slice;
    private RaftLog _log = new([]);
    private int _base;
    private int _durable;
    private int _cuts;
    private long _term = 1;

    private int Last => _all.Count - 1;

    [PropertyTest("raft-log", seeds: 2)]
    public static void The_log_in_memory_matches_a_list(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 200; run++)
        {
            var test = new RaftLogModel(random);
            for (var step = 0; step < 150; step++) test.Act();
        }
    }

    private void Act()
    {
        switch (random.Next(24))
        {
            case < 7:
                _term += random.Pick(0, 0, 1);
                _all.Add(new(Last + 1, _term, EntryKind.Command, new byte[random.Pick(16, 32, 96)]));
                _log.Append(_all[^1]);
                break;
            case 7 when Last > _base:
                Cut(random.Next(_base, Last));
                _log.TruncateFrom(Last + 1);
                break;
            case 8 when _durable > _base:
                _base = random.Next(_base, _durable) + 1;
                _log.CompactTo(_base);
                break;
            case 9 when random.OneIn(3): Reset(); break;
            case 10 when random.OneIn(4): Restart(); break;
            case < 13: Submit(); break;
            case < 18 when _writes.TryDequeue(out var write):
                _log.Acknowledge(write.Last, write.Generation);
                if (write.Cuts == _cuts) _durable = (int)write.Last;
                break;
            case 18 or 19: LimitMemory(32 * random.Next(9)); break;
            case > 19 when Last > _base: Read(); break;
        }

        Compare();
    }

    private int GetSize(int after, int last) => _all[(after + 1)..(last + 1)].Sum(entry => entry.SizeBytes);

    private void Cut(int last)
    {
        _all.RemoveAll(entry => entry.Index > last);
        _durable = Math.Min(_durable, last);
        _term++;
        _cuts++;
    }

    private void Reset()
    {
        Cut(_base);
        for (var left = random.Next(1, 4); left > 0; left--) _all.Add(Logs.CreateEntry(Last + 1, _term));
        _base = _durable = Last;
        _log.Reset(Last, _term);
    }

    private void Restart()
    {
        Submit();
        _writes.Clear();
        _durable = Last;
        var entries = _stored.ConvertAll(
            entry => random.OneIn(3) ? entry with { Payload = default, UnloadedBytes = entry.Payload.Length } : entry);
        _log = new(entries, new(_base, _all[_base].Term, IsReset: false));
    }

    private void Submit()
    {
        if (_log.HasPendingChanges)
        {
            var (start, from, entries) = _log.TakePendingChanges();
            Check.That(from == 0 || _stored.Exists(entry => entry.Index == from), (from, _stored));
            _stored.RemoveAll(entry => start?.IsReset == true || entry.Index <= start?.Index || (from > 0 && entry.Index >= from));
            _stored.AddRange(entries);
            _writes.Enqueue((Last, _log.Generation, _cuts));
        }

        Check.That(!_log.HasPendingChanges);
        Check.SameItems(_all.Skip(_base + 1), _stored);
    }

    private void LimitMemory(int sizeBytes)
    {
        var unloaded = Math.Max(_log.FirstLoadedIndex - 1, Math.Min(_durable, _log.MinIndexWithin(Last, sizeBytes)));
        _log.LimitMemory(sizeBytes);
        Check.Equal(unloaded + 1, _log.FirstLoadedIndex);
    }

    /// <summary>A request often repeats parts of the previous one, because both the log and the cursor keep their last result.</summary>
    private void Read()
    {
        var from = Math.Clamp(_wanted.From + random.Pick(0, 0, 0, -3, -1, 2), _base + 1, Last);
        var last = Math.Clamp(_wanted.Last + random.Pick(0, 0, -1, 3), from, Last);
        _wanted = (from, last, random.Pick(_wanted.SizeBytes, 32 * random.Next(12)));
        var fitting = _all[from..(last + 1)]
            .FindAll(entry => entry.Index == from || GetSize(from - 1, (int)entry.Index) <= _wanted.SizeBytes);
        var taken = Take();
        var isLoaded = from >= _log.FirstLoadedIndex;
        if (isLoaded && taken != _slice.Entries) _slice = (taken, _cuts);

        // A reused slice can end early, if a smaller entry has replaced the one that did not fit.
        Check.SameItems(isLoaded && _slice.Cuts == _cuts ? fitting : fitting.Take(taken.Length), taken);
        if (!taken.IsEmpty) return;
        var read = Assert.Single(_reads);
        if (random.OneIn(3)) return;
        _reads.Clear();
        _cursor.OnRead([.. _all.Where(entry => entry.Index >= read.From && entry.Index <= read.Last)]);
        Check.SameItems(fitting.TakeWhile(entry => entry.Index >= read.From && entry.Index <= read.Last), Take());

        ImmutableArray<Entry> Take() => _cursor.Take(_log, from, last, _wanted.SizeBytes, _reads);
    }

    private void Compare()
    {
        Check.Equal((_base, _durable, Last, GetSize(_base, Last)), (_log.BaseIndex, _log.DurableIndex, _log.LastIndex, _log.SizeBytes));
        Check.That(_all.Skip(_base).All(entry => _log.TermAt(entry.Index) == entry.Term), (_base, _all));
        var sizeBytes = 16 * random.Next(20);
        Check.Equal(_all.FindIndex(_base, entry => GetSize((int)entry.Index, Last) <= sizeBytes), _log.MinIndexWithin(Last, sizeBytes));
        var index = random.Next(_base, Last + 3);
        var term = _term - random.Next(4);
        Check.That(_log.Matches(_base - 1, term));
        Check.Equal((_all.ElementAtOrDefault(index)?.Term == term), _log.Matches(index, term));
        var possible = _all.FindLastIndex(entry => entry.Index <= index && entry.Term <= term);
        Check.Equal(Math.Max(_base, possible), _log.LastPossibleMatch(index, term));
    }
}
