using ActorQuorum.Core;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine.Lsm;

namespace ActorQuorum.StateMachine.Journal;

/// <summary>The circumstances of a command that takes offsets of a journal.</summary>
/// <param name="Revision">The command's revision.</param>
/// <param name="ClusterId">The ID of the Raft cluster, which a restore changes.</param>
/// <param name="Time">The leader's clock in microseconds, or zero.</param>
/// <param name="SkippedTo">
/// The revision to which the store has last skipped, or zero if it remembers no skip. Null below the feature level at which a skip begins
/// an era.
/// </param>
internal readonly record struct IssueContext(long Revision, long ClusterId, long Time, long? SkippedTo);

/// <summary>
/// Issues the next offsets of a journal, which order its events and erasure notices for readers. The constructor only reads, so that a
/// command that meets corruption changes nothing.
/// </summary>
/// <remarks>
/// An offset has three parts: epoch number (31 bits), middle field (11 bits) and position (21 bits). An epoch is a group of consecutive
/// writes (see <see cref="Epoch"/>). An era is a period without a loss of history, so a restore or a start from copied data directories
/// begins a new one (see <see cref="IssuedOffsets"/>). Normally an offset is "marked": its middle field is the era's random marker, and its
/// epoch and position are the leader's clock in microseconds. A stored log can also contain events that were written with plain
/// transactions. For a while after those, offsets are "unmarked" like theirs: the middle field is the revision relative to the epoch's
/// start.
/// </remarks>
internal readonly struct OffsetIssuer
{
    /// <summary>
    /// Each record consumes at least this many offsets, which limits the number of entries that a reader must sort for one epoch.
    /// </summary>
    public const int MinOffsetsPerRecord = 16;

    /// <summary>
    /// For this long after a transaction has written events, appends use unmarked offsets too, because each switch between the two schemes
    /// uses up an epoch.
    /// </summary>
    private const long MixedMicroseconds = 60_000_000;

    private readonly IKeyIndex _index;
    private readonly PersistenceKeys _keys;
    private readonly IssueContext _context;
    private readonly ReadOnlyMemory<byte> _storedEras;
    private readonly IssuedOffsets _issued;
    private readonly Epoch _epoch;
    private readonly bool _isNewEra;

    /// <summary>The time of the first append after a recent transaction, or null if the offsets are marked.</summary>
    private readonly long? _mixedAt;

    /// <summary>Chooses <paramref name="count"/> consecutive offsets.</summary>
    /// <exception cref="InvalidDataException">A stored value is corrupt.</exception>
    public OffsetIssuer(IKeyIndex index, PersistenceKeys keys, IssueContext context, int count)
    {
        _index = index;
        _keys = keys;
        _context = context;
        _storedEras = _index.FindLive(keys.Eras.Span)?.Value ?? default;
        var lastWrite = _index.FindLive(keys.LastWrite.Span);
        _epoch = _index.FindLive(keys.Epoch.Span) is { } key ? new((int)Math.Min(key.Version, int.MaxValue), key.ModRevision) : Epoch.First;
        var writtenAt = lastWrite?.ModRevision ?? 0;
        _issued = IssuedOffsets.Decode(keys, _storedEras.Span, (lastWrite?.Value ?? default).Span, writtenAt, _epoch);

        // Keep a margin below the highest epoch number, because one command can advance the number several times.
        if (_issued.Last < 0 || Math.Max(_epoch.Number, Epoch.GetNumber(_issued.Last)) > int.MaxValue - 3)
            throw new InvalidDataException("The journal's offsets are used up or damaged: copy it to another key prefix.");

        // The data may lack later writes if another Raft cluster issued the last offsets, or if revisions were skipped since. An era also
        // begins if the last one has no marker (a marker is a number above MaxRevisions).
        var hasSkipped = context.SkippedTo is { } skippedTo
            && (skippedTo > writtenAt || context.Revision - writtenAt > IssuedOffsets.MinSkippedRevisions);
        _isNewEra = _issued.ClusterId != context.ClusterId || hasSkipped || _issued.Eras is not [.., { Marker: > Epoch.MaxRevisions }];

        // MixedAt is null if this command is the first after a transaction, and zero if there was no transaction recently.
        var mixedAt = _issued.MixedAt ?? context.Time;
        _mixedAt = !_isNewEra && mixedAt > 0 && Math.Abs(context.Time - mixedAt) < MixedMicroseconds ? mixedAt : null;
        First = _mixedAt is null ? ChooseMarkedOffset(count) : ChooseUnmarkedOffset();
    }

    public long First { get; }

    /// <summary>Whether plain transactions have ever written events.</summary>
    public bool HasUnmarked => _issued.Eras.Any(era => era.HasUnmarked);

    /// <summary>Issues and stores one offset.</summary>
    public static long IssueOne(IKeyIndex index, PersistenceKeys keys, IssueContext context)
    {
        var issuer = new OffsetIssuer(index, keys, context, MinOffsetsPerRecord);
        issuer.PutEpoch();
        issuer.PutLast(issuer.First, new());
        return issuer.First;
    }

    /// <summary>
    /// Advances the epoch if needed. An era marker is higher than any middle field of a transaction, so after marked offsets a transaction
    /// must use the next epoch, or its offsets would be lower than these.
    /// </summary>
    public void PutEpoch()
    {
        var next = Epoch.GetNumber(First) + (_mixedAt is null ? 1 : 0);
        if (next > _epoch.Number) _index.PutVersion(_keys.Epoch.Span, PackedWriter.Empty.Memory, _context.Revision, next);
    }

    /// <summary>Stores the eras and the last offset.</summary>
    public void PutLast(long last, PackedWriter writer)
    {
        var eras = (_isNewEra ? _issued.BeginEra(_context.ClusterId, First) : _issued).EncodeEras();
        if (!_storedEras.Span.SequenceEqual(eras)) _index.Put(_keys.Eras.Span, eras, _context.Revision);
        _index.Put(_keys.LastWrite.Span, writer.Reset().Number(last).Number(_mixedAt ?? 0).Written.ToArray(), _context.Revision);
    }

    /// <summary>Returns the first offset that a transaction would get.</summary>
    private long ChooseUnmarkedOffset() => _context.Revision < _epoch.End
        ? Epoch.ToOffset(_epoch.Number, _context.Revision - _epoch.Start, 0)
        : Epoch.GetOffsetBefore(_epoch.Number + 1);

    /// <summary>
    /// Returns a first offset that contains the era marker. Its epoch and position follow the leader's clock but never decrease, and all
    /// offsets stay within one epoch.
    /// </summary>
    private long ChooseMarkedOffset(int count)
    {
        // Convert the last offset back to a time by removing its middle field.
        var last = ((long)Epoch.GetNumber(_issued.Last) << Epoch.PositionBits) | (_issued.Last & Epoch.PositionMask);
        var time = Math.Max(_context.Time, _isNewEra ? GetNextEpochStart(last) : last + MinOffsetsPerRecord);
        if ((time & Epoch.PositionMask) + count > Epoch.PositionMask) time = GetNextEpochStart(time);
        var position = time & Epoch.PositionMask;
        Invariant.Check(position + count <= Epoch.PositionMask, $"the {count} offsets from position {position} must stay in their epoch");

        // Without a time, the revision distinguishes two starts from the same copies, because they skip to different revisions.
        var seed = (ulong)(_context.ClusterId ^ (_context.Time == 0 && _context.SkippedTo is not null ? _context.Revision : _context.Time));
        var marker = _isNewEra ? _issued.ChooseMarker(new SplitMix64(seed).Next()) : _issued.Eras[^1].Marker;
        Invariant.Check(marker > Epoch.MaxRevisions, $"the mark {marker} must differ from those of transactions");
        return Epoch.ToOffset((int)(time >> Epoch.PositionBits), marker, position);

        static long GetNextEpochStart(long time) => (time | Epoch.PositionMask) + 1;
    }
}
