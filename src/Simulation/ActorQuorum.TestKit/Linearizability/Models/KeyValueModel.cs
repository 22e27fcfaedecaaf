namespace ActorQuorum.TestKit.Linearizability.Models;

/// <summary>
/// The sequential specification of a key-value store with strings, for the <see cref="LinearizabilityChecker"/>: get, put, append, delete
/// and compare-and-set. Each key is checked separately.
/// </summary>
/// <param name="initial">The initial value of every key; null if the keys do not exist.</param>
public sealed class KeyValueModel(string? initial = null) : Model<string?, KeyValueInput, KeyValueOutput>
{
    /// <inheritdoc/>
    public override string? Initial => initial;

    /// <inheritdoc/>
    public override IEqualityComparer<string?> StateComparer => StringComparer.Ordinal;

    /// <inheritdoc/>
    public override (bool IsLegal, string? Next) Step(string? state, KeyValueInput input, Outcome<KeyValueOutput> outcome)
    {
        var (next, output) = input.Kind switch
        {
            KeyValueOperation.Get => (state, KeyValueOutput.Got(state)),
            KeyValueOperation.Put => (input.Value, KeyValueOutput.Done),
            KeyValueOperation.Append => (state + input.Value, KeyValueOutput.Done),
            KeyValueOperation.Delete => (null, state is null ? KeyValueOutput.Unchanged : KeyValueOutput.Done),
            _ when state == input.Expected => (input.Value, KeyValueOutput.Done),
            _ => (state, KeyValueOutput.Unchanged),
        };
        return (outcome.Admits(output), next);
    }

    /// <inheritdoc/>
    public override bool IsReadOnly(KeyValueInput input, Outcome<KeyValueOutput> outcome) => input.Kind switch
    {
        KeyValueOperation.Get => true,
        KeyValueOperation.Delete or KeyValueOperation.CompareAndSet => outcome.IsKnown && outcome.Output == KeyValueOutput.Unchanged,
        _ => false,
    };

    /// <inheritdoc/>
    public override object? KeyOf(KeyValueInput input) => input.Key;

    /// <inheritdoc/>
    public override string Describe(KeyValueInput input, Outcome<KeyValueOutput> outcome)
    {
        var result = !outcome.IsKnown ? "?" : outcome.Output == KeyValueOutput.Unchanged ? "unchanged" : "done";
        return input.Kind switch
        {
            KeyValueOperation.Get => $"get {input.Key} → {(outcome.IsKnown ? Show(outcome.Output.Value) : "?")}",
            KeyValueOperation.Put => $"put {input.Key} {Show(input.Value)} → {result}",
            KeyValueOperation.Append => $"append {input.Key} {Show(input.Value)} → {result}",
            KeyValueOperation.Delete => $"delete {input.Key} → {result}",
            _ => $"cas {input.Key} {Show(input.Expected)} to {Show(input.Value)} → {result}",
        };
    }

    /// <inheritdoc/>
    public override string DescribeState(string? state) => Show(state);

    private static string Show(string? value) => value is null ? "absent" : $"\"{value}\"";
}

/// <summary>The operations of a key-value store.</summary>
public enum KeyValueOperation
{
    /// <summary>Returns the value.</summary>
    Get,

    /// <summary>Sets the value.</summary>
    Put,

    /// <summary>Appends to the value. A missing key counts as an empty value.</summary>
    Append,

    /// <summary>Deletes the key, and returns whether it existed.</summary>
    Delete,

    /// <summary>Sets the value if the current value matches the expected value, and returns whether it did.</summary>
    CompareAndSet,
}

/// <summary>A request to a key-value store.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The value to set or append. Null in a compare-and-set deletes the key.</param>
/// <param name="Expected">The value that a compare-and-set expects; null if the key must not exist.</param>
public readonly record struct KeyValueInput(KeyValueOperation Kind, string Key, string? Value = null, string? Expected = null)
{
    /// <summary>Creates a get.</summary>
    /// <param name="key">The key.</param>
    public static KeyValueInput Get(string key) => new(KeyValueOperation.Get, key);

    /// <summary>Creates a put.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The new value.</param>
    public static KeyValueInput Put(string key, string value) => new(KeyValueOperation.Put, key, value);

    /// <summary>Creates an append.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The text to append.</param>
    public static KeyValueInput Append(string key, string value) => new(KeyValueOperation.Append, key, value);

    /// <summary>Creates a delete.</summary>
    /// <param name="key">The key.</param>
    public static KeyValueInput Delete(string key) => new(KeyValueOperation.Delete, key);

    /// <summary>Creates a compare-and-set.</summary>
    /// <param name="key">The key.</param>
    /// <param name="expected">The expected value; null if the key must not exist.</param>
    /// <param name="value">The new value; null to delete the key.</param>
    public static KeyValueInput CompareAndSet(string key, string? expected, string? value) =>
        new(KeyValueOperation.CompareAndSet, key, value, expected);
}

/// <summary>A response from a key-value store.</summary>
/// <param name="Succeeded">False for a delete of a missing key, and for a compare-and-set whose comparison failed.</param>
/// <param name="Value">The value that a get returned; null if the key does not exist.</param>
public readonly record struct KeyValueOutput(bool Succeeded, string? Value = null)
{
    /// <summary>The response to a successful put, append, delete or compare-and-set.</summary>
    public static KeyValueOutput Done => new(true);

    /// <summary>The response to a delete of a missing key, or to a compare-and-set whose comparison failed.</summary>
    public static KeyValueOutput Unchanged => new(false);

    /// <summary>Creates the response to a get.</summary>
    /// <param name="value">The value; null if the key does not exist.</param>
    public static KeyValueOutput Got(string? value) => new(true, value);
}
