using System.Runtime.InteropServices;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;

namespace ActorQuorum.StateMachine.Deduplication;

/// <summary>
/// Raft client sessions (dissertation §6.3): the replicated table that remembers the result of each write by session and sequence number
/// until the sender acknowledges it, so that a retry is not applied twice.
/// </summary>
/// <remarks>
/// A session is registered by its first write, and the least recently used sessions are evicted. Whenever an unacknowledged result is
/// evicted, a watermark advances to its log index. An unknown write that was first sent before the watermark is rejected, because it may
/// already have been applied. The limits are part of the state machine, so they must be the same on all nodes.
/// </remarks>
internal sealed class WriteSessions
{
    public const int MaxSessions = 16 << 10;
    public const int MaxResults = 128 << 10;
    public const int MaxResultsPerSession = 32 << 10;

    private readonly Dictionary<long, LinkedListNode<Session>> _byId = [];
    private readonly LinkedList<Session> _byLastUse = new();
    private readonly ResultBudget _resultBudget = new(16 << 20);
    private int _resultCount;
    private ulong _hashSum;

    /// <summary>The eviction watermark: the last log index at which an evicted session was used.</summary>
    private long _evictedUpTo;

    public int Count => _byId.Count;

    /// <summary>The log index at which the least recently used session was last used, or zero if there is no session.</summary>
    public long OldestUse => _byLastUse.First?.Value.LastUse ?? 0;

    public ulong Checksum => _hashSum + (ulong)_evictedUpTo;

    /// <summary>Returns the result of an earlier attempt, or null.</summary>
    public CommandResult? Find(in WriteNumber write, string owner) =>
        _byId.GetValueOrDefault(write.Session)?.Value is { } session && session.IsOwnedBy(write, owner)
        && session.Search(write.Number) is >= 0 and var position
            ? session.Results[position].Result
            : null;

    /// <summary>
    /// Whether a write without a remembered result has certainly never been applied, and so may be applied at <paramref name="index"/>.
    /// </summary>
    /// <remarks>
    /// <see cref="WriteNumber.Since"/> is a log index from before the write's first attempt. If it is at or above the eviction watermark,
    /// no evicted result can have been this write's. In a known session, the write must also come from the session's owner, and must not
    /// have been acknowledged already (its number is at least the session's <c>Floor</c>).
    /// </remarks>
    public bool IsNew(in WriteNumber write, string owner, long index) => write.Since < index
        && (_byId.GetValueOrDefault(write.Session)?.Value is { } session
            ? session.IsOwnedBy(write, owner) && write.Number >= session.Floor && write.Since >= session.EvictedUpTo
            : write.Since >= _evictedUpTo);

    public void Add(in WriteNumber write, string owner, long index, CommandResult result)
    {
        if (_byId.TryGetValue(write.Session, out var node))
        {
            _hashSum -= node.Value.Hash;
            _byLastUse.Remove(node);
        }
        else
        {
            // Inherit the watermark, because an earlier session with this ID may have been evicted.
            _byId[write.Session] = node = new(new(write.Session, write.IsFromNode ? null : owner) { EvictedUpTo = _evictedUpTo });
        }

        _byLastUse.AddLast(node);
        var session = node.Value;
        (session.LastUse, session.Floor) = (index, Math.Max(session.Floor, write.Floor));

        // Drop the results that the sender has acknowledged, which are those with a sequence number below Floor.
        var floorPosition = session.Search(session.Floor);
        RemoveResults(session, floorPosition < 0 ? ~floorPosition : floorPosition);

        // The number can already be present: a client chooses its session ID, so a put in a batch can have the same session and number as
        // the batch itself.
        var position = session.Search(write.Number);
        if (position < 0) Insert(session, ~position, new(write.Number, index, _resultBudget.Keep(result)));
        if (session.Results.Count > MaxResultsPerSession)
        {
            // Remove many at once, because each removal moves the whole list.
            var count = MaxResultsPerSession / 16;
            session.EvictedUpTo = Math.Max(session.EvictedUpTo, session.Results.Take(count).Max(each => each.Index));
            RemoveResults(session, count);
        }

        _hashSum += session.Hash;
        while (_byId.Count > MaxSessions || _resultCount > MaxResults) EvictLeastRecentlyUsed();
    }

    /// <summary>Evicts the sessions that were last used at or before a log index.</summary>
    public void ForgetUpTo(long index)
    {
        while (_byId.Count > 0 && OldestUse <= index) EvictLeastRecentlyUsed();
    }

    /// <summary>Copies the table for a snapshot. Each of the returned steps writes a small part of the copy.</summary>
    public IEnumerable<Action<ISnapshotSink>> Capture()
    {
        var (evictedUpTo, sessions) =
            (_evictedUpTo, _byLastUse.Select(session => session with { Results = [.. session.Results] }).ToList());
        return sessions
            .SelectMany(session => session.Results.Select(each => (Action<ISnapshotSink>)each.WriteTo).Prepend(session.WriteTo))
            .Prepend(sink => sink.WriteNumbers(evictedUpTo, sessions.Count));
    }

    public static WriteSessions ReadFrom(ISnapshotSource source)
    {
        var table = new WriteSessions { _evictedUpTo = source.ReadNumber() };
        for (var count = source.ReadNumber(); count > 0; count--)
        {
            var id = source.ReadId();
            var owner = source.ReadNumber() is > 0 and var size ? Encoding.UTF8.GetString(source.ReadBytes(size - 1, "an owner")) : null;
            var (floor, evictedUpTo, lastUse) = (source.ReadNumber(), source.ReadNumber(), source.ReadNumber());
            var session = new Session(id, owner) { Floor = floor, EvictedUpTo = evictedUpTo, LastUse = lastUse };
            if (session.LastUse < (table._byLastUse.Last?.Value.LastUse ?? 1) || table._byId.Count == MaxSessions
                || !table._byId.TryAdd(id, table._byLastUse.AddLast(session)))
                throw source.CorruptionError("its write sessions are out of order, repeated or too many");
            table._hashSum += session.Hash;
            for (var results = source.ReadNumber(); results > 0; results--)
            {
                var stored = new SessionResult(source.ReadNumber(), source.ReadNumber(), table._resultBudget.Read(source));
                if (~session.Search(stored.Number) != session.Results.Count || table._resultCount == MaxResults)
                    throw source.CorruptionError("the results of a write session are out of order or too many");
                table.Insert(session, session.Results.Count, stored);
            }
        }

        return table;
    }

    private void Insert(Session session, int position, SessionResult stored)
    {
        session.Results.Insert(position, stored);
        _resultCount++;
        _hashSum += stored.Hash;
    }

    private void RemoveResults(Session session, int count)
    {
        foreach (ref readonly var stored in CollectionsMarshal.AsSpan(session.Results)[..count])
        {
            _resultBudget.Release(stored.Result);
            _hashSum -= stored.Hash;
        }

        session.Results.RemoveRange(0, count);
        if (session.Results.Capacity > 4 * (session.Results.Count + 64)) session.Results.TrimExcess();
        _resultCount -= count;
    }

    private void EvictLeastRecentlyUsed()
    {
        var session = _byLastUse.First!.Value;
        _byLastUse.RemoveFirst();
        _byId.Remove(session.Id);
        RemoveResults(session, session.Results.Count);
        _hashSum -= session.Hash;
        _evictedUpTo = session.LastUse;
    }

    private readonly record struct SessionResult(long Number, long Index, CommandResult Result)
    {
        public ulong Hash => RecordHash.Of(Number, Index, Result.Revision);

        public void WriteTo(ISnapshotSink sink)
        {
            sink.WriteNumbers(Number, Index);
            ResultBudget.Write(sink, Result);
        }
    }

    /// <summary>One sender's session.</summary>
    /// <param name="Id">The ID that the sender has chosen.</param>
    /// <param name="Owner">The user's name, empty without a user, and null for the session of a node.</param>
    private sealed record Session(long Id, string? Owner)
    {
        /// <summary>Ordered by number.</summary>
        public List<SessionResult> Results { get; init; } = [];

        /// <summary>The sender has acknowledged all results below this sequence number.</summary>
        public long Floor { get; set; }

        /// <summary>The session's eviction watermark: no unacknowledged result after this log index has been evicted.</summary>
        public long EvictedUpTo { get; set; }

        public long LastUse { get; set; }

        public ulong Hash => RecordHash.Of(Id, Floor, EvictedUpTo, LastUse);

        public bool IsOwnedBy(in WriteNumber write, string owner) => Owner == (write.IsFromNode ? null : owner);

        /// <summary>Returns the position of a number, or the complement of the position at which it belongs.</summary>
        public int Search(long number) => Results.Count == 0 || Results[^1].Number < number
            ? ~Results.Count
            : CollectionsMarshal.AsSpan(Results).BinarySearch(new ByNumber(number));

        public void WriteTo(ISnapshotSink sink)
        {
            var owner = Encoding.UTF8.GetBytes(Owner ?? "");
            sink.WriteId(Id);
            sink.WriteNumber(Owner is null ? 0 : owner.Length + 1);
            sink.Write(owner);
            sink.WriteNumbers(Floor, EvictedUpTo, LastUse, Results.Count);
        }
    }

    private readonly struct ByNumber(long number) : IComparable<SessionResult>
    {
        public int CompareTo(SessionResult other) => number.CompareTo(other.Number);
    }
}
