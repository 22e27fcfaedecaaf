using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Stores;

/// <summary>
/// A view of a <see cref="QuorumStore"/> that stores values of one type as JSON. Get it from
/// <see cref="QuorumStore.AsJson{T}(JsonTypeInfo{T})"/>. Its methods fail like those of the store.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
public sealed class JsonStore<T>
    where T : notnull
{
    private readonly QuorumStore _store;
    private readonly JsonTypeInfo<T> _type;

    internal JsonStore(QuorumStore store, JsonTypeInfo<T> type)
    {
        _store = store;
        _type = type;
    }

    /// <inheritdoc cref="QuorumStore.GetAsync"/>
    public async Task<JsonEntry<T>?> GetAsync(
        Bytes key, Consistency consistency = Consistency.Linearizable, CancellationToken cancellationToken = default) =>
        ToEntry(await _store.GetAsync(key, consistency, cancellationToken).AnyContext());

    /// <summary>Reads all keys of a range at one revision, within the size limit of the store's <c>RangeAsync</c>.</summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The entries in ascending key order.</returns>
    /// <exception cref="QuorumException">The read failed.</exception>
    public async Task<IReadOnlyList<JsonEntry<T>>> RangeAsync(StoreRange range, CancellationToken cancellationToken = default) =>
        [.. (await _store.RangeAsync(range, cancellationToken).AnyContext()).Entries.Select(entry => new JsonEntry<T>(entry, _type))];

    /// <inheritdoc cref="QuorumStore.PutAsync(Bytes, Bytes, CancellationToken)"/>
    public Task<long> PutAsync(Bytes key, T value, CancellationToken cancellationToken = default) =>
        _store.PutAsync(key, Serialize(value), cancellationToken);

    /// <inheritdoc cref="QuorumStore.PutAsync(Bytes, Bytes, long, CancellationToken)"/>
    public Task<long> PutAsync(Bytes key, T value, long lease, CancellationToken cancellationToken = default) =>
        _store.PutAsync(key, Serialize(value), lease, cancellationToken);

    /// <summary>Replaces a key's value with the result of a function, by compare-and-swap. The key keeps its lease.</summary>
    /// <remarks>
    /// If another writer changes the key first, the function is called again with the new value, until its result is written or the wait is
    /// cancelled. At most one of its results is written, even if a response is lost. After <see cref="QuorumError.OutcomeUnknown"/>, a
    /// second call could apply the update twice, so use the overload with an idempotency key if you retry.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="update">
    /// Computes the new value from the current one, which is <c>default</c> if the key does not exist. It must have no side effects. If it
    /// throws, nothing is written.
    /// </param>
    /// <param name="cancellationToken">Cancels only the wait. The update may still take effect.</param>
    /// <returns>The value that was written.</returns>
    /// <exception cref="JsonException">The current value is unreadable. Nothing was written.</exception>
    /// <exception cref="QuorumException">
    /// A request failed. <see cref="QuorumException.Error"/> indicates whether the update may have taken effect.
    /// </exception>
    /// <exception cref="InvalidOperationException">The store comes from <see cref="QuorumStore.WithIdempotencyKey"/>.</exception>
    public async Task<T> UpdateAsync(Bytes key, Func<T?, T> update, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        var written = default(T);
        await new KeyUpdate(_store, key, current => Serialize(written = update(ToValue(current))))
            .ApplyAsync(cancellationToken).AnyContext();
        return written!;
    }

    /// <summary>
    /// Updates a key like <see cref="UpdateAsync(Bytes, Func{T, T}, CancellationToken)"/>, unless an update of that key with the same
    /// idempotency key has been applied. You can therefore call it again after any error, and after a restart.
    /// </summary>
    /// <remarks>
    /// The cluster remembers the idempotency key for at least an hour. It applies to each key separately, so one payment's ID can
    /// name the updates of several keys. etcd has no idempotency keys, so the call fails there.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="update">Computes the new value from the current one, which is <c>default</c> if the key does not exist.</param>
    /// <param name="idempotencyKey">A text of 1 to 256 bytes in UTF-8 that identifies this one update, such as the ID of a payment.</param>
    /// <param name="cancellationToken">Cancels only the wait. The update may still take effect.</param>
    /// <returns>A task that completes when this call or an earlier one has applied the update.</returns>
    /// <exception cref="JsonException">The current value is unreadable. Nothing was written.</exception>
    /// <exception cref="QuorumException">A request failed. Call the method again with the same idempotency key.</exception>
    public Task UpdateAsync(Bytes key, Func<T?, T> update, string idempotencyKey, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        return new KeyUpdate(_store, key, current => Serialize(update(ToValue(current)))).ApplyOnceAsync(idempotencyKey, cancellationToken);
    }

    /// <inheritdoc cref="QuorumStore.WatchAsync(StoreRange, long, CancellationToken)"/>
    public IAsyncEnumerable<JsonChanges<T>> WatchAsync(
        StoreRange range, long fromRevision = 0, CancellationToken cancellationToken = default) =>
        ToChangesAsync(_store.WatchAsync(range, fromRevision, cancellationToken), CancellationToken.None);

    /// <inheritdoc cref="QuorumStore.ListAndWatchAsync"/>
    public IAsyncEnumerable<JsonChanges<T>> ListAndWatchAsync(StoreRange range, CancellationToken cancellationToken = default) =>
        ToChangesAsync(_store.ListAndWatchAsync(range, cancellationToken), CancellationToken.None);

    /// <summary>Returns the JSON of a value, for use in a <see cref="StoreTransaction"/>.</summary>
    /// <param name="value">The value, which must not be null.</param>
    /// <returns>The JSON in UTF-8.</returns>
    public Bytes Serialize(T value) =>
        value is null ? throw new ArgumentNullException(nameof(value)) : JsonSerializer.SerializeToUtf8Bytes(value, _type);

    private JsonEntry<T>? ToEntry(StoreEntry? entry) => entry is null ? null : new(entry, _type);

    private T? ToValue(StoreEntry? entry) => ToEntry(entry) is { } typed ? typed.Value : default;

    private async IAsyncEnumerable<JsonChanges<T>> ToChangesAsync(
        IAsyncEnumerable<StoreChanges> stream, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (var changes in stream.AnyContext().WithCancellation(cancellationToken))
        {
            var typed = changes.Changes.Select(change => new JsonChange<T>(change.Key, ToEntry(change.Entry), ToEntry(change.Previous)));
            yield return new(changes.Revision, [.. typed], changes.IsSnapshot);
        }
    }
}
