using System.Runtime.InteropServices;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;

namespace ActorQuorum.StateMachine.Writes;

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
    private readonly KeptResults _kept = new(16 << 20);
    private int _resultCount;
    private ulong _sum;

    /// <summary>The eviction watermark: the last log index at which an evicted session was used.</summary>
    private long _horizon;

    public int Count => _byId.Count;

    /// <summary>The log index at which the least recently used session was last used, or zero if there is no session.</summary>
    public long OldestUse => _byLastUse.First?.Value.LastUse ?? 0;

    public ulong Checksum => _sum + (ulong)_horizon;

    /// <summary>Returns the result of an earlier attempt, or null.</summary>
    public CommandResult? Find(in WriteNumber write, string owner) =>
        _byId.GetValueOrDefault(write.Session)?.Value is { } session && session.IsOwnedBy(write, owner)
        && session.Search(write.Number) is >= 0 and var position
            ? session.Results[position].Result
            : null;

    /// <summary>
    /// Whether a write that has no remembered result has certainly never been applied, and so may be applied at <paramref name="index"/>.
    /// </summary>
    public bool IsNew(in WriteNumber write, string owner, long index) => write.Since < index
        && (_byId.GetValueOrDefault(write.Session)?.Value is { } session
            ? session.IsOwnedBy(write, owner) && write.Number >= session.Floor && write.Since >= session.Horizon
            : write.Since >= _horizon);

    public void Add(in WriteNumber write, string owner, long index, CommandResult result)
    {
        if (_byId.TryGetValue(write.Session, out var node))
        {
            _sum -= node.Value.Hash;
            _byLastUse.Remove(node);
        }
        else
        {
            // Inherit the watermark, because an earlier session with this ID may have been evicted.
            _byId[write.Session] = node = new(new(write.Session, write.IsFromNode ? null : owner) { Horizon = _horizon });
        }

        _byLastUse.AddLast(node);
        var session = node.Value;
        (session.LastUse, session.Floor) = (index, Math.Max(session.Floor, write.Floor));
        var seen = session.Search(session.Floor);
        RemoveResults(session, seen < 0 ? ~seen : seen);

        // The number can already be present: a client chooses its session ID, so a put in a batch can have the same session and number as
        // the batch itself.
        var position = session.Search(write.Number);
        if (position < 0) Insert(session, ~position, new(write.Number, index, _kept.Keep(result)));
        if (session.Results.Count > MaxResultsPerSession)
        {
            // Remove many at once, because each removal moves the whole list.
            var count = MaxResultsPerSession / 16;
            session.Horizon = Math.Max(session.Horizon, session.Results.Take(count).Max(each => each.Index));
            RemoveResults(session, count);
        }

        _sum += session.Hash;
        while (_byId.Count > MaxSessions || _resultCount > MaxResults) ForgetIdlest();
    }

    /// <summary>Evicts the sessions that were last used at or before a log index.</summary>
    public void ForgetUpTo(long index)
    {
        while (_byId.Count > 0 && OldestUse <= index) ForgetIdlest();
    }

    /// <summary>Copies the table for a snapshot. Each of the returned steps writes a small part of the copy.</summary>
    public IEnumerable<Action<ISnapshotSink>> Capture()
    {
        var (horizon, sessions) = (_horizon, _byLastUse.Select(session => session with { Results = [.. session.Results] }).ToList());
        return sessions
            .SelectMany(session => session.Results.Select(each => (Action<ISnapshotSink>)each.WriteTo).Prepend(session.WriteTo))
            .Prepend(sink =>
            {
                sink.WriteNumber(horizon);
                sink.WriteNumber(sessions.Count);
            });
    }

    public static WriteSessions ReadFrom(ISnapshotSource source)
    {
        var table = new WriteSessions { _horizon = source.ReadNumber() };
        for (var count = source.ReadNumber(); count > 0; count--)
        {
            var id = source.ReadId();
            var owner = source.ReadNumber() is > 0 and var size ? Encoding.UTF8.GetString(source.ReadBytes(size - 1, "an owner")) : null;
            var (floor, horizon, lastUse) = (source.ReadNumber(), source.ReadNumber(), source.ReadNumber());
            var session = new Session(id, owner) { Floor = floor, Horizon = horizon, LastUse = lastUse };
            if (session.LastUse < (table._byLastUse.Last?.Value.LastUse ?? 1) || table._byId.Count == MaxSessions
                || !table._byId.TryAdd(id, table._byLastUse.AddLast(session)))
                throw source.Damaged("its write sessions are out of order, repeated or too many");
            table._sum += session.Hash;
            for (var results = source.ReadNumber(); results > 0; results--)
            {
                var kept = new Kept(source.ReadNumber(), source.ReadNumber(), table._kept.Read(source));
                if (~session.Search(kept.Number) != session.Results.Count || table._resultCount == MaxResults)
                    throw source.Damaged("the results of a write session are out of order or too many");
                table.Insert(session, session.Results.Count, kept);
            }
        }

        return table;
    }

    private void Insert(Session session, int position, Kept kept)
    {
        session.Results.Insert(position, kept);
        _resultCount++;
        _sum += kept.Hash;
    }

    private void RemoveResults(Session session, int count)
    {
        foreach (ref readonly var kept in CollectionsMarshal.AsSpan(session.Results)[..count])
        {
            _kept.Release(kept.Result);
            _sum -= kept.Hash;
        }

        session.Results.RemoveRange(0, count);
        if (session.Results.Capacity > 4 * (session.Results.Count + 64)) session.Results.TrimExcess();
        _resultCount -= count;
    }

    private void ForgetIdlest()
    {
        var session = _byLastUse.First!.Value;
        _byLastUse.RemoveFirst();
        _byId.Remove(session.Id);
        RemoveResults(session, session.Results.Count);
        _sum -= session.Hash;
        _horizon = session.LastUse;
    }

    private readonly record struct Kept(long Number, long Index, CommandResult Result)
    {
        public ulong Hash => RecordHash.Of(Number, Index, Result.Revision);

        public void WriteTo(ISnapshotSink sink)
        {
            sink.WriteNumber(Number);
            sink.WriteNumber(Index);
            KeptResults.Write(sink, Result);
        }
    }

    /// <summary>One sender's session.</summary>
    /// <param name="Id">The ID that the sender has chosen.</param>
    /// <param name="Owner">The user's name, empty without a user, and null for the session of a node.</param>
    private sealed record Session(long Id, string? Owner)
    {
        /// <summary>Ordered by number.</summary>
        public List<Kept> Results { get; init; } = [];

        /// <summary>The sender has acknowledged all results below this sequence number.</summary>
        public long Floor { get; set; }

        /// <summary>The session's eviction watermark: no unacknowledged result after this log index has been evicted.</summary>
        public long Horizon { get; set; }

        public long LastUse { get; set; }

        public ulong Hash => RecordHash.Of(Id, Floor, Horizon, LastUse);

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
            sink.WriteNumber(Floor);
            sink.WriteNumber(Horizon);
            sink.WriteNumber(LastUse);
            sink.WriteNumber(Results.Count);
        }
    }

    private readonly struct ByNumber(long number) : IComparable<Kept>
    {
        public int CompareTo(Kept other) => number.CompareTo(other.Number);
    }
}
