using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;

namespace ActorQuorum.Replicas;

/// <summary>
/// Detects a diverged state machine cheaply: a deterministic store must have the same revision after each log index on every member, and in
/// every replay. A *mark* is such a pair of index and revision.
/// </summary>
/// <remarks>
/// <list type="number">
/// <item>The StorageActor records each entry's mark before it publishes the entry's effect. The latest 1,024 marks are kept in a ring
/// buffer.</item>
/// <item>Another member's mark is compared once this node has applied that index. A mismatch with the leader sets <see cref="IsInDoubt"/>,
/// and <c>StateRepair</c> then consults the other members.</item>
/// <item>Some marks are saved in a hint file. If the replay after a restart yields another revision for one of them, the node stops.</item>
/// </list>
/// This class is thread-safe. See docs/internals/state-machine.md, "Diverged members".
/// </remarks>
internal sealed class RevisionCheck
{
    /// <summary>Another member's mark is ignored if this node has applied this many entries since.</summary>
    private const int RecentEntries = 1024;

    private const int MaxSavedMarks = 64;

    private readonly Lock _gate = new();

    /// <summary>
    /// Serializes the writes of the hint file. It is acquired before <see cref="_gate"/>, which is never held during I/O.
    /// </summary>
    private readonly Lock _hintFileGate = new();

    private readonly RevisionHintFile? _hintFile;
    private readonly long[] _recent = new long[RecentEntries];
    private readonly List<RevisionMark> _savedMarks;

    /// <summary>The saved marks that the replay has not reached yet.</summary>
    private readonly List<RevisionMark> _toReplay;

    /// <summary>The marks of other members that this node has not reached yet: at most one for each member.</summary>
    private readonly List<PeerMark> _deferredMarks = [];

    private readonly Dictionary<MemberId, bool> _agreements = [];
    private long _replayEnd;
    private long _firstIndex = 1;
    private long _lastIndex;

    public RevisionCheck(RevisionHintFile? hintFile, long appliedIndex, long revision, long lastLogIndex)
    {
        _hintFile = hintFile;
        _replayEnd = lastLogIndex;

        // In a copy of a running node's files, the hint file can be ahead of the log.
        _savedMarks = [.. (hintFile?.Read() ?? []).Where(mark => mark.Index > appliedIndex && mark.Index <= lastLogIndex)];
        _toReplay = [.. _savedMarks];
        Record(appliedIndex, revision);
    }

    /// <summary>
    /// Whether this node's state may have diverged. A mismatch with the leader sets this at once, and <c>StateRepair</c> then
    /// consults the other members.
    /// </summary>
    public volatile bool IsInDoubt;

    /// <summary>The mark of the last applied entry, or null if it must not be compared.</summary>
    public RevisionMark? Newest
    {
        get
        {
            lock (_gate) return _lastIndex < _firstIndex ? null : new(_lastIndex, Find(_lastIndex));
        }
    }

    /// <summary>Returns the revision after a recent entry, or zero.</summary>
    public long Find(long index)
    {
        lock (_gate) return index >= _firstIndex && index <= _lastIndex ? _recent[index % RecentEntries] : 0;
    }

    /// <summary>Records an applied entry, or an installed snapshot.</summary>
    /// <exception cref="ReplayDiffersException">The entry had another revision before the restart.</exception>
    public void Record(long index, long revision)
    {
        lock (_gate)
        {
            while (_toReplay is [var earlier, ..] && earlier.Index <= index)
            {
                if (earlier.Index == index && earlier.Revision != revision) throw new ReplayDiffersException(earlier, revision);
                _toReplay.RemoveAt(0);
            }

            _firstIndex = index == _lastIndex + 1 ? Math.Max(_firstIndex, index - RecentEntries + 1) : Math.Max(1, index);
            _lastIndex = index;
            _recent[index % RecentEntries] = revision;
            for (var at = _deferredMarks.Count - 1; at >= 0; at--)
            {
                if (_deferredMarks[at].Index > index) continue;
                CompareNow(_deferredMarks[at]);
                _deferredMarks.RemoveAt(at);
            }
        }
    }

    /// <summary>Discards all recorded revisions, because a repair or an operator's decision has changed them.</summary>
    public void Reset()
    {
        lock (_gate)
        {
            _firstIndex = _lastIndex + 1;
            _savedMarks.Clear();
            _toReplay.Clear();
            _agreements.Clear();
        }
    }

    /// <summary>
    /// Discards the marks of entries that a leader overwrites, and returns whether there were any. Applied entries are overwritten only
    /// after the cluster's data was rolled back. In that rare case, this method flushes the hint file, so that a crash cannot leave the old
    /// marks next to the new entries.
    /// </summary>
    public bool TruncateFrom(long index)
    {
        lock (_gate)
        {
            _replayEnd = Math.Min(_replayEnd, index - 1);
            if (_savedMarks.RemoveAll(mark => mark.Index >= index) + _toReplay.RemoveAll(mark => mark.Index >= index) == 0) return false;
        }

        Save(isDurable: true);
        return true;
    }

    /// <summary>Compares another member's revision with this node's, as soon as this node has applied the index.</summary>
    public void Compare(MemberId member, long index, long revision, bool isLeader)
    {
        if (revision == 0) return;
        var mark = new PeerMark(member, index, revision, isLeader);
        lock (_gate)
        {
            if (index <= _lastIndex) CompareNow(mark);
            else Defer(mark);
        }
    }

    /// <summary>Returns whether a member's last mark was the same as this node's, or null if that is not known.</summary>
    public bool? AgreesWith(MemberId member)
    {
        lock (_gate) return _agreements.TryGetValue(member, out var agrees) ? agrees : null;
    }

    public bool HasDisagreement()
    {
        lock (_gate) return _agreements.ContainsValue(false);
    }

    /// <summary>Discards the comparison results for all members but the given ones.</summary>
    public void KeepOnly(ICollection<MemberId> members)
    {
        lock (_gate)
        {
            foreach (var member in _agreements.Keys.Except(members).ToList()) _agreements.Remove(member);
        }
    }

    /// <summary>Saves the newest mark in the hint file, for the next replay to check.</summary>
    public void Save(bool isDurable = false)
    {
        using var writing = _hintFileGate.EnterScope();
        RevisionMark[] marks;
        lock (_gate)
        {
            // While in doubt, drop all saved marks, because they may be wrong and a correct replay would then stop the node. During a
            // replay, add no marks, because the replay can still turn out to be wrong.
            if (IsInDoubt) _savedMarks.Clear();
            else if (_lastIndex >= _replayEnd && Newest is { } newest && newest.Revision != _savedMarks.LastOrDefault()?.Revision)
                _savedMarks.Add(newest);
            if (_savedMarks.Count > MaxSavedMarks) _savedMarks.RemoveAt(0);
            marks = [.. _savedMarks];
        }

        _hintFile?.Save(marks, isDurable);
    }

    /// <summary>
    /// Defers a member's mark until its index is applied. If that member already has a deferred mark, the new one is dropped, because a
    /// lagging node would never reach a mark that keeps being replaced.
    /// </summary>
    private void Defer(PeerMark mark)
    {
        foreach (var waiting in _deferredMarks)
            if (waiting.Member == mark.Member)
                return;
        _deferredMarks.Add(mark);
    }

    private void CompareNow(PeerMark mark)
    {
        var own = Find(mark.Index);
        if (own == 0) return;
        if (own != mark.Revision && mark.IsFromLeader && !IsInDoubt)
        {
            // Earlier agreements must not clear this new doubt.
            _agreements.Clear();
            IsInDoubt = true;
        }

        _agreements[mark.Member] = own == mark.Revision;
    }

    private readonly record struct PeerMark(MemberId Member, long Index, long Revision, bool IsFromLeader);
}

/// <summary>Stops a node whose replay would change what clients have already seen.</summary>
internal sealed class ReplayDiffersException(RevisionMark earlier, long revision) : Exception(
    $"replaying the log gives revision {revision} at entry {earlier.Index}, which had revision {earlier.Revision} before the restart; "
    + "if the build has changed, start the previous build, and otherwise see docs/operate/corruption.md");
