using System.Collections;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.Stores;

namespace ActorQuorum.Processors;

/// <summary>
/// Gives a processor (a user-defined command handler, see <see cref="ProcessorHandler"/>) transactional access to the key-value store.
/// Reads see the command's own writes. All writes get one revision, and are discarded if the handler throws or exceeds a limit. The limits
/// are the same on every node. Use the transaction only on the handler's thread, and only until the handler returns.
/// </summary>
public sealed class ProcessorTransaction
{
    /// <summary>
    /// The maximum number of operations per command. Each read, each write and each key returned by a range is one operation.
    /// </summary>
    public const int OperationLimit = 100_000;

    /// <summary>The maximum total size of written keys and values.</summary>
    public const int WriteLimitBytes = 16 << 20;

    /// <summary>The maximum size of a result.</summary>
    public const int ResultLimitBytes = 1 << 20;

    /// <summary>
    /// The total size of values from the disk that a handler can hold strongly. Further values are wrapped in a
    /// <see cref="CollectableValue"/>.
    /// </summary>
    internal const int KeptReadBytes = 4 << 20;

    /// <summary>The range limit in the replay of a command from below feature level 11, whose outcome is not in the log.</summary>
    internal const int LegacyRangeLimit = 1000;

    private readonly IKeyIndex _index;
    private readonly HashSet<Bytes> _writtenKeys = [];
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private int _operations;
    private long _writtenBytes;
    private long _readBytes;
    private bool _isClosed;

    internal ProcessorTransaction(IKeyIndex index, long revision)
    {
        _index = index;
        Revision = revision;
    }

    /// <summary>The store's revision before this command.</summary>
    public long Revision { get; }

    /// <inheritdoc cref="ProcessorExecution.IsDraft"/>
    internal bool IsDraft { get; init; }

    /// <summary>Whether <see cref="LegacyRangeLimit"/> has hidden keys from the handler.</summary>
    internal bool HasTruncatedRange { get; private set; }

    /// <summary>The limit that was exceeded, or null. The command then fails, even if the handler catches the exception.</summary>
    internal string? ExceededLimit { get; private set; }

    /// <summary>Why a value could not be read, or null. The command is then undone, even if the handler catches the exception.</summary>
    internal ValueUnavailableException? Unavailable { get; private set; }

    /// <summary>Whether a key was changed more than once.</summary>
    internal bool HasRewritten { get; private set; }

    internal IReadOnlyCollection<Bytes> WrittenKeys => _writtenKeys;

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <returns>The value, or null if the key does not exist.</returns>
    public Bytes? Get(Bytes key)
    {
        Charge(key);
        return Find(key) is { } found ? (Bytes?)Read(found) : null;
    }

    /// <summary>Writes a key.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <param name="value">The value. It is copied.</param>
    public void Put(Bytes key, Bytes value)
    {
        Charge(key);
        ChargeWrittenBytes(key.Length + (long)value.Length);
        TrackWrite(key);
        Guard((key, value, revision: Revision + 1), static (index, put) =>
        {
            index.Put(put.key.Span, put.value.IsEmpty ? default : put.value.ToArray(), put.revision);
            return true;
        });
    }

    /// <summary>Deletes a key.</summary>
    /// <param name="key">The key. It must not be empty.</param>
    /// <returns>Whether the key existed.</returns>
    public bool Delete(Bytes key)
    {
        Charge(key);
        if (Find(key) is not { } found) return false;
        ChargeWrittenBytes(key.Length);
        TrackWrite(key);
        _index.Delete(found, Revision + 1);
        return true;
    }

    /// <summary>Reads all keys of a range and their values, in key order.</summary>
    /// <param name="range">The range of keys.</param>
    /// <returns>The keys and values, including this command's own writes. Later writes do not change the list.</returns>
    /// <exception cref="ProcessorException">The keys exceed the command's <see cref="OperationLimit"/>, so the command fails.</exception>
    /// <remarks>
    /// A value is read from the disk when the list returns it. A command that was logged below feature level 11 must have its original
    /// result in a replay, so it gets only the first 1,000 keys, and the node logs a warning if there are more.
    /// </remarks>
    public IReadOnlyList<KeyValuePair<Bytes, Bytes>> Range(StoreRange range)
    {
        if (IsDraft) return Range(range, int.MaxValue);
        var first = Range(range, LegacyRangeLimit);

        // Do not charge this count as an operation, because that could fail a command that originally succeeded.
        if (first.Count == LegacyRangeLimit)
            HasTruncatedRange |= Guard(range.Interval, static (index, keys) => index.Count(keys)) > LegacyRangeLimit;
        return first;
    }

    /// <summary>Reads the first keys of a range and their values, in key order.</summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="limit">The maximum number of keys to return. A call without this argument uses the overload that returns all.</param>
    /// <returns>The keys and values, including this command's own writes. Later writes do not change the list.</returns>
    /// <remarks>A value is read from the disk when the list returns it. The values need not fit in memory together.</remarks>
    public IReadOnlyList<KeyValuePair<Bytes, Bytes>> Range(StoreRange range, int limit = 1000)
    {
        ArgumentNullException.ThrowIfNull(range);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        Charge();
        return new LazyRange(Guard(new List<KeyVersion>(), (index, found) =>
        {
            using var scan = index.Scan(range.Interval);
            for (; found.Count < limit && scan.MoveNext(); found.Add(scan.Current)) Charge();
            return found;
        }), this);
    }

    /// <summary>Counts the keys in a range.</summary>
    /// <param name="range">The range of keys.</param>
    /// <returns>The number of keys. The call counts as one operation, however many keys there are.</returns>
    public int Count(StoreRange range)
    {
        ArgumentNullException.ThrowIfNull(range);
        Charge();
        return Guard(range.Interval, static (index, keys) => index.Count(keys));
    }

    /// <summary>Disables the transaction after the handler has returned.</summary>
    internal void Close() => _isClosed = true;

    private Bytes Read(KeyVersion version) =>
        _index.Sizes.BelongsOnDisk(version) && (_readBytes += version.ValueLength) > KeptReadBytes
            ? new(new CollectableValue(() => Load(version)).Memory)
            : new(Load(version));

    private ReadOnlyMemory<byte> Load(KeyVersion version) => Guard(version, static (_, stored) => stored.Value);

    private KeyVersion? Find(Bytes key) => Guard(key, static (index, key) => index.FindLive(key.Span));

    /// <summary>
    /// Accesses the index and records a failed read in <see cref="Unavailable"/>, because the handler may catch the exception.
    /// </summary>
    private T Guard<TState, T>(TState state, Func<IKeyIndex, TState, T> read)
    {
        try
        {
            return read(_index, state);
        }
        catch (ValueUnavailableException failure)
        {
            Unavailable ??= failure;
            throw;
        }
    }

    private void Charge(Bytes key)
    {
        if (key.IsEmpty) throw new ArgumentException("A key must have at least one byte.", nameof(key));
        Charge();
    }

    /// <summary>Counts one operation against <see cref="OperationLimit"/>, after checking that the transaction may still be used.</summary>
    private void Charge()
    {
        if (_isClosed || Environment.CurrentManagedThreadId != _thread)
            throw new InvalidOperationException("Use the transaction only on the handler's thread, and only until the handler returns.");
        if (++_operations > OperationLimit) ThrowLimitExceeded($"more than {OperationLimit} reads and writes");
    }

    private void ChargeWrittenBytes(long sizeBytes)
    {
        _writtenBytes += sizeBytes;
        if (_writtenBytes > WriteLimitBytes) ThrowLimitExceeded($"more than {WriteLimitBytes >> 20} MiB written");
    }

    private void TrackWrite(Bytes key) => HasRewritten |= !_writtenKeys.Add(key.ToArray());

    private void ThrowLimitExceeded(string exceededLimit)
    {
        ExceededLimit = exceededLimit;
        throw new ProcessorException(exceededLimit);
    }

    private sealed class LazyRange(List<KeyVersion> versions, ProcessorTransaction owner) : IReadOnlyList<KeyValuePair<Bytes, Bytes>>
    {
        public int Count => versions.Count;

        public KeyValuePair<Bytes, Bytes> this[int index] => new(new(versions[index].Key), owner.Read(versions[index]));

        public IEnumerator<KeyValuePair<Bytes, Bytes>> GetEnumerator() => Enumerable.Range(0, Count).Select(at => this[at]).GetEnumerator();

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}
