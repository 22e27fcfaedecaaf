namespace ActorQuorum.TestKit.Linearizability;

/// <summary>
/// The outcome of an operation as the client knows it. It is unknown after a timeout, a lost connection or the end of the test.
/// </summary>
/// <typeparam name="TOutput">The type of responses.</typeparam>
public readonly record struct Outcome<TOutput>
{
    private readonly TOutput? _output;

    /// <summary>Creates a known outcome.</summary>
    /// <param name="output">The response.</param>
    public Outcome(TOutput output)
    {
        _output = output;
        IsKnown = true;
    }

    /// <summary>Whether the client got a response.</summary>
    public bool IsKnown { get; }

    /// <summary>The response.</summary>
    /// <exception cref="InvalidOperationException">The outcome is unknown.</exception>
    public TOutput Output => IsKnown ? _output! : throw new InvalidOperationException("The outcome is unknown: check IsKnown first.");

    /// <summary>Returns whether a response is consistent with this outcome. An unknown outcome admits any response.</summary>
    /// <param name="output">The response according to the model.</param>
    public bool Admits(TOutput output) => !IsKnown || EqualityComparer<TOutput>.Default.Equals(_output, output);

    /// <inheritdoc/>
    public override string ToString() => IsKnown ? _output?.ToString() ?? "null" : "?";
}
