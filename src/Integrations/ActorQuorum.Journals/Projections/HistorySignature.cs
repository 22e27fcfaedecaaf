using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// Identifies the events of one persistence ID by what a rename usually preserves: their writers (actor incarnations), and the timestamps
/// of the first and the last event. An erasure stores these hashes in an <see cref="ErasedIdFilter"/>, and an import looks for them there.
/// </summary>
internal sealed class HistorySignature
{
    private readonly Dictionary<string, int> _writers = [];
    private long? _firstTimestamp;
    private long _lastTimestamp;

    /// <summary>The <see cref="StoredEvent.Writer"/> of each event, which is all that an ID's record keeps of a deleted event.</summary>
    public IEnumerable<int> Writers => _writers.Values;

    /// <summary>The 64-bit hashes. A timestamp of a whole second is left out, because unrelated events can be rounded to it.</summary>
    public IEnumerable<long> Hashes => new[] { _firstTimestamp ?? 0, _lastTimestamp }
        .Where(ticks => ticks % TimeSpan.TicksPerSecond != 0)
        .Select(ticks => FormattableString.Invariant($"@{ticks}"))
        .Union(_writers.Keys)
        .Select(text => BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text))));

    /// <summary>Adds the ID's next event.</summary>
    public void Add(StoredEvent next)
    {
        if (next.Corruption is not null) return;
        _writers.TryAdd(next.WriterGuid, next.Writer);
        _firstTimestamp ??= next.Timestamp;
        _lastTimestamp = next.Timestamp;
    }
}
