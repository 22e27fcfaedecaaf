using ActorQuorum.Core.Raft.Log;

namespace ActorQuorum.Durability.Wal;

/// <summary>
/// Tracks the bounds, terms and hard state of one Raft group's log, without its entries, and validates each change.
/// <see cref="WriteAheadLog"/> and <see cref="LogRecovery"/> both use this class, so that no record is written that recovery would reject.
/// The validating methods return an error message, or null on success.
/// </summary>
internal sealed class GroupLogState
{
    /// <summary>The first index of each term after <see cref="Base"/>, in ascending order.</summary>
    private readonly List<LogPosition> _terms = [];

    /// <summary>
    /// True if <see cref="Base"/> is only a stand-in. When old segment files have been deleted, recovery starts from the position stored at
    /// the start of the first remaining one, until a later record supplies the snapshot's real position.
    /// </summary>
    private bool _isBaseProvisional;

    /// <summary>The last entry that was replaced by a snapshot, or (0, 0) if the log has never been compacted.</summary>
    public LogPosition Base { get; private set; }

    /// <summary>The index of the last entry, or of the base if the log is empty.</summary>
    public long LastIndex { get; private set; }

    /// <summary>The term of the last entry, or of the base if the log is empty.</summary>
    public long LastTerm => _terms.Count > 0 ? _terms[^1].Term : Base.Term;

    public LogPosition Last => new(LastIndex, LastTerm);

    /// <summary>The Raft hard state, which includes the current term and the vote.</summary>
    public HardState State { get; private set; } = HardState.Initial;

    public long StateTerm => State.Term;

    public GroupLogState Clone()
    {
        var clone = new GroupLogState { Base = Base, LastIndex = LastIndex, State = State, _isBaseProvisional = _isBaseProvisional };
        clone._terms.AddRange(_terms);
        return clone;
    }

    /// <summary>Returns the term of an entry. The index must be between the base and <see cref="LastIndex"/>.</summary>
    public long TermAt(long index)
    {
        int at = _terms.Count - 1;
        while (at >= 0 && _terms[at].Index > index)
            at--;
        return at < 0 ? Base.Term : _terms[at].Term;
    }

    public string? Apply(HardState state)
    {
        if (state.Term < StateTerm)
            return $"the term decreased from {StateTerm} to {state.Term}";
        State = state;
        return null;
    }

    public string? Apply(Entry entry)
    {
        if (entry.Index != LastIndex + 1)
            return $"entry {entry.Index} was written after entry {LastIndex}";
        if (entry.Term < LastTerm)
            return $"entry {entry.Index} has term {entry.Term}, the one before has term {LastTerm}";
        if (entry.Term > StateTerm)
            return $"entry {entry.Index} has term {entry.Term}, but the node's term is {StateTerm}";
        LastIndex = entry.Index;
        if (entry.Term > LastTerm || _terms.Count == 0)
            _terms.Add(new LogPosition(entry.Index, entry.Term));
        return null;
    }

    /// <summary>Removes the entry at <paramref name="fromIndex"/> and all later entries.</summary>
    public string? Truncate(long fromIndex)
    {
        if (fromIndex < 1 || fromIndex > LastIndex + 1)
            return $"a truncation from entry {fromIndex} on, but the last entry is {LastIndex}";
        if (fromIndex <= Base.Index)
        {
            if (!_isBaseProvisional)
                return $"a truncation from entry {fromIndex} on, but a snapshot has replaced the entries up to {Base.Index}";

            // During recovery, a truncation can remove entries that were in segments deleted since. Move the base back, with term 0 for
            // "unknown". A later snapshot record or segment start supplies the real base.
            Base = new LogPosition(fromIndex - 1, 0);
        }

        LastIndex = fromIndex - 1;
        while (_terms.Count > 0 && _terms[^1].Index > LastIndex)
            _terms.RemoveAt(_terms.Count - 1);
        return null;
    }

    /// <summary>Removes the entries up to a position, because a snapshot has replaced them.</summary>
    public string? Compact(LogPosition position)
    {
        if (position.Index < Base.Index || position.Index > LastIndex)
            return $"a base at entry {position.Index}, but the log has the entries {Base.Index + 1} to {LastIndex}";
        if (TermAt(position.Index) != position.Term && !IsBaseWithUnknownTerm(position))
            return $"a base of term {position.Term} at entry {position.Index}, which has term {TermAt(position.Index)}";
        int removedCount = _terms.FindLastIndex(start => start.Index <= position.Index + 1);
        if (removedCount > 0)
            _terms.RemoveRange(0, removedCount);
        if (position.Index == LastIndex)
            _terms.Clear();
        (Base, _isBaseProvisional) = (position, false);
        return null;
    }

    /// <summary>Discards the whole log and restarts it after the snapshot at <paramref name="position"/>.</summary>
    public string? Reset(LogPosition position)
    {
        // A snapshot may be older than a provisional base, because that base is just where the log ended when a segment began, which can be
        // an uncommitted entry that this reset discards.
        if (position.Index < Base.Index && !_isBaseProvisional)
            return $"the log should continue after entry {position.Index}, but a snapshot has replaced the entries up to {Base.Index}";
        if (position.Term > StateTerm)
            return $"the log should continue after entry {position.Index} of term {position.Term}, but the node's term is {StateTerm}";
        Begin(position);
        return null;
    }

    /// <summary>Starts an empty log after <paramref name="position"/>.</summary>
    public void Begin(LogPosition position)
    {
        _terms.Clear();
        (Base, LastIndex, _isBaseProvisional) = (position, position.Index, false);
    }

    /// <summary>Starts the log at the position recorded in a segment, because the earlier segments were deleted.</summary>
    public void BeginProvisional(LogPosition position)
    {
        Begin(position);
        _isBaseProvisional = true;
    }

    /// <summary>
    /// Whether <paramref name="position"/> matches the end of the log. If the last entry was in a deleted segment, its term is unknown
    /// and only the index is compared.
    /// </summary>
    public bool CanEndAt(LogPosition position) => Last == position || (LastIndex == position.Index && IsBaseWithUnknownTerm(position));

    private bool IsBaseWithUnknownTerm(LogPosition position) => _isBaseProvisional && Base.Term == 0 && position.Index == Base.Index;
}
