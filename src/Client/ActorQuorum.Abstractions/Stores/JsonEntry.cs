using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace ActorQuorum.Stores;

/// <summary>A key of a <see cref="JsonStore{T}"/>, with its typed value.</summary>
/// <remarks>
/// An unreadable value fails only when you access <see cref="Value"/>, so that it does not end a read or a watch of the other keys.
/// </remarks>
/// <typeparam name="T">The type of the value.</typeparam>
public sealed class JsonEntry<T>
    where T : notnull
{
    private readonly Lazy<(T Value, JsonException? Error)> _parsed;

    internal JsonEntry(StoreEntry raw, JsonTypeInfo<T> type)
    {
        Raw = raw;
        _parsed = new(() => Parse(raw, type));
    }

    /// <summary>The key.</summary>
    public Bytes Key => Raw.Key;

    /// <summary>The value.</summary>
    /// <exception cref="JsonException">The stored value is not JSON of this type, or is null. The message names the key.</exception>
    public T Value => Error is { } error ? throw new JsonException(error.Message, error.InnerException) : _parsed.Value.Value;

    /// <summary>The exception that <see cref="Value"/> throws, or null if the value is readable.</summary>
    public JsonException? Error => _parsed.Value.Error;

    /// <summary>The entry as it is stored, with its bytes, its revisions and its lease.</summary>
    public StoreEntry Raw { get; }

    private static (T Value, JsonException? Error) Parse(StoreEntry raw, JsonTypeInfo<T> type)
    {
        try
        {
            return (JsonSerializer.Deserialize(raw.Value.Span, type) ?? throw new JsonException("The value is null."), null);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The application's constructors and converters can reject a value with any exception.
            var message = $"The key '{raw.Key}' does not have a valid {typeof(T).Name} at revision {raw.ModRevision}. "
                + $"Correct or delete the key. {e.Message}";
            return (default!, new(message, e));
        }
    }
}

/// <summary>The typed form of <see cref="StoreChanges"/>: the changes of one revision, or a snapshot of the whole range.</summary>
/// <typeparam name="T">The type of the values.</typeparam>
/// <param name="Revision">The revision.</param>
/// <param name="Changes">The changes, in key order.</param>
/// <param name="IsSnapshot">Whether these are all keys of the range, which replace everything that was returned before.</param>
public sealed record JsonChanges<T>(long Revision, IReadOnlyList<JsonChange<T>> Changes, bool IsSnapshot)
    where T : notnull;

/// <summary>The typed form of <see cref="StoreChange"/>.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">The key.</param>
/// <param name="Entry">The key after the change, or null if it was deleted.</param>
/// <param name="Previous">The key before the change. Null in a snapshot, if it did not exist, or if that version was compacted.</param>
public sealed record JsonChange<T>(Bytes Key, JsonEntry<T>? Entry, JsonEntry<T>? Previous)
    where T : notnull
{
    /// <inheritdoc cref="StoreChange.IsDelete"/>
    public bool IsDelete => Entry is null;
}
