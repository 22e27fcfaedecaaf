namespace ActorQuorum.TestKit.Linearizability.Models;

/// <summary>
/// The sequential specification of a register with read, write and compare-and-set, for the <see cref="LinearizabilityChecker"/>. The
/// initial value is null.
/// </summary>
public sealed class RegisterModel : Model<long?, RegisterInput, RegisterOutput>
{
    /// <inheritdoc/>
    public override long? Initial => null;

    /// <inheritdoc/>
    public override (bool IsLegal, long? Next) Step(long? state, RegisterInput input, Outcome<RegisterOutput> outcome)
    {
        var (next, output) = input.Kind switch
        {
            RegisterOperation.Read => (state, RegisterOutput.Read(state)),
            RegisterOperation.Write => (input.Value, RegisterOutput.Done),
            _ when state == input.Expected => (input.Value, RegisterOutput.Done),
            _ => (state, RegisterOutput.Unchanged),
        };
        return (outcome.Admits(output), next);
    }

    /// <inheritdoc/>
    public override bool IsReadOnly(RegisterInput input, Outcome<RegisterOutput> outcome) => input.Kind switch
    {
        RegisterOperation.Read => true,
        RegisterOperation.Write => false,
        _ => outcome.IsKnown && outcome.Output == RegisterOutput.Unchanged,
    };

    /// <inheritdoc/>
    public override string Describe(RegisterInput input, Outcome<RegisterOutput> outcome)
    {
        var result = !outcome.IsKnown ? "?" : outcome.Output == RegisterOutput.Unchanged ? "unchanged" : "done";
        return input.Kind switch
        {
            RegisterOperation.Read => $"read → {(outcome.IsKnown ? Show(outcome.Output.Value) : "?")}",
            RegisterOperation.Write => $"write {Show(input.Value)} → {result}",
            _ => $"cas {Show(input.Expected)} to {Show(input.Value)} → {result}",
        };
    }

    /// <inheritdoc/>
    public override string DescribeState(long? state) => Show(state);

    private static string Show(long? value) => value?.ToString() ?? "nil";
}

/// <summary>The operations of a register.</summary>
public enum RegisterOperation
{
    /// <summary>Returns the value.</summary>
    Read,

    /// <summary>Sets the value.</summary>
    Write,

    /// <summary>Sets the value if the current value matches the expected value, and returns whether it did.</summary>
    CompareAndSet,
}

/// <summary>A request to a register.</summary>
/// <param name="Kind">The operation.</param>
/// <param name="Value">The value to set.</param>
/// <param name="Expected">The value that a compare-and-set expects.</param>
public readonly record struct RegisterInput(RegisterOperation Kind, long? Value = null, long? Expected = null)
{
    /// <summary>A read.</summary>
    public static RegisterInput Read => new(RegisterOperation.Read);

    /// <summary>Creates a write.</summary>
    /// <param name="value">The new value.</param>
    public static RegisterInput Write(long? value) => new(RegisterOperation.Write, value);

    /// <summary>Creates a compare-and-set.</summary>
    /// <param name="expected">The expected value.</param>
    /// <param name="value">The new value.</param>
    public static RegisterInput CompareAndSet(long? expected, long? value) => new(RegisterOperation.CompareAndSet, value, expected);
}

/// <summary>A response from a register.</summary>
/// <param name="Succeeded">False only for a compare-and-set whose comparison failed.</param>
/// <param name="Value">The value that was read.</param>
public readonly record struct RegisterOutput(bool Succeeded, long? Value = null)
{
    /// <summary>The response to a successful write or compare-and-set.</summary>
    public static RegisterOutput Done => new(true);

    /// <summary>The response to a compare-and-set whose comparison failed.</summary>
    public static RegisterOutput Unchanged => new(false);

    /// <summary>Creates the response to a read.</summary>
    /// <param name="value">The value.</param>
    public static RegisterOutput Read(long? value) => new(true, value);
}
