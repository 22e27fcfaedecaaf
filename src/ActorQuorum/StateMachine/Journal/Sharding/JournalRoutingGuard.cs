using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>Rejects misrouted reads and transactions when an Akka.Persistence journal spans several clusters.</summary>
/// <remarks>
/// Each cluster stores its <see cref="SliceAssignment"/>: the groups of persistence IDs that it owns. A plugin that does not know the
/// current shard map (<see cref="JournalMap"/>) could query the wrong cluster and mistake a moved persistence ID for a new one. The rules
/// recognize the plugins' requests by their shape and by the letter after the journal's key prefix, which names the kind of key, so that
/// tools can still copy all keys. Each check returns null if the request may proceed.
/// </remarks>
internal static class JournalRoutingGuard
{
    public static Rejection Misrouted { get; } = new(GrpcCode.FailedPrecondition, JournalRouting.MisroutedError);

    /// <summary>Returns null for a journal on one cluster.</summary>
    /// <exception cref="InvalidDataException">The value is corrupt.</exception>
    public static SliceAssignment? FindAssignment(this IKeyReader index, ReadOnlySpan<byte> key) =>
        index.FindLive(key) is { } found ? SliceAssignment.Decode(key, found.Value.Span) : null;

    /// <summary>
    /// Rejects a read whose token does not match this cluster's share. In a sharded journal, it also rejects the reads with which a plugin
    /// that does not know the map begins a recovery or a query: of a highest sequence number (<c>h</c>), of snapshots (<c>s</c>), or of the
    /// issued offsets (<c>v</c>, <c>w</c>).
    /// </summary>
    public static Rejection? CheckRead(IKeyReader index, in RangeFields range)
    {
        var start = range.Interval.Start.Span;
        if (range.Revision <= JournalRouting.HighestToken && FindKindLetter(start) >= 0)
            return HasToken(index, start, range.Revision) ? null : Misrouted;
        var letterAt = range.Revision == 0 ? FindKindLetter(start) : -1;
        if (letterAt < 0 || (char)start[letterAt] is not ('h' or 's' or 'v' or 'w')) return null;
        var end = range.Interval.RangeEnd.Span;

        // Revision zero means that the sender does not know the map. A plugin is told apart from a tool by the shape of its read: a single
        // key, or a range that ends directly after its start key.
        var isFromPlugin = range.Interval.IsSingle || (end.Length == start.Length + 1 && end[^1] == 0);
        return isFromPlugin && index.FindLive(GetShareKey(start, letterAt)) is not null ? Misrouted : null;
    }

    /// <summary>
    /// Checks the transactions that store events or snapshots. They are recognized by the key that they compare: the last write (<c>w</c>),
    /// a snapshot (<c>s</c>) or an upload marker (<c>u</c>).
    /// </summary>
    public static Rejection? CheckTxn(IKeyReader index, ReadOnlyMemory<byte> request)
    {
        if (request.Span.IndexOf(PersistenceKeys.JournalRoot) < 0 || TxnFields.Parse(request, out var txn) is not null) return null;
        if (txn.MaxPuts == 0) return null;
        foreach (var compare in txn.Body.Compares)
            if (!IsPermitted(index, compare.Interval.Start))
                return Misrouted;
        return null;
    }

    /// <summary>Whether a key is a journal's last write (<c>w</c>), which a transaction compares only to store events.</summary>
    public static bool IsLastWriteKey(ReadOnlySpan<byte> key) => key is [.., (byte)'w'] && FindKindLetter(key) == key.Length - 1;

    private static bool HasToken(IKeyReader index, ReadOnlySpan<byte> key, long token)
    {
        try
        {
            return index.FindAssignment(GetShareKey(key, FindKindLetter(key)))?.Token == token;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private static bool IsPermitted(IKeyReader index, ReadOnlyMemory<byte> compared)
    {
        var key = compared.Span;
        var letterAt = FindKindLetter(key);
        var letter = letterAt < 0 ? default : (char)key[letterAt];
        if (letter is not ('w' or 's' or 'u')) return true;
        try
        {
            if (index.FindAssignment(GetShareKey(key, letterAt)) is not { } share) return true;

            // The rest of the key is the persistence ID, followed by a sequence number in a snapshot key. A transaction that stores events
            // ('w') is never permitted, because plugins that know the map store events with the append command instead.
            var rest = compared[(letterAt + 1)..];
            var id = new KeyName(letter == 's' ? rest[..Math.Max(0, rest.Length - sizeof(long))] : rest);
            return letter != 'w' && id.IsValid && share.Owns(Slices.Of(id));
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Returns the position of the letter for the kind of key, or -1 if the key belongs to no journal.</summary>
    private static int FindKindLetter(ReadOnlySpan<byte> key)
    {
        if (!CompactionWatermark.IsJournal(key)) return -1;
        var prefixLength = key[PersistenceKeys.JournalRoot.Length..].IndexOf((byte)'/');
        var letterAt = PersistenceKeys.JournalRoot.Length + prefixLength + 1;
        return prefixLength > 0 && letterAt < key.Length ? letterAt : -1;
    }

    private static byte[] GetShareKey(ReadOnlySpan<byte> key, int letterAt) => [.. key[..letterAt], (byte)PersistenceKeys.ShareLetter];
}
