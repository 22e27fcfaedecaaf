namespace ActorQuorum.TestKit.Linearizability;

/// <summary>
/// The outcome of an operation as the client knows it. It is unknown after a timeout, a lost connection or the end of the test.
/// </summary>
/// <typeparam name="TOutput">The type of answers.</typeparam>
public readonly record struct Outcome<TOutput>
{
    private readonly TOutput? _output;

    /// <summary>Creates a known outcome.</summary>
    /// <param name="output">The answer.</param>
    public Outcome(TOutput output) => (_output, IsKnown) = (output, true);

    /// <summary>Whether the client got an answer.</summary>
    public bool IsKnown { get; }

    /// <summary>The answer.</summary>
    /// <exception cref="InvalidOperationException">The outcome is unknown.</exception>
    public TOutput Output => IsKnown ? _output! : throw new InvalidOperationException("The outcome is unknown: check IsKnown first.");

    /// <summary>Returns whether an answer is consistent with this outcome. An unknown outcome admits any answer.</summary>
    /// <param name="output">The answer according to the model.</param>
    public bool Admits(TOutput output) => !IsKnown || EqualityComparer<TOutput>.Default.Equals(_output, output);

    /// <inheritdoc/>
    public override string ToString() => IsKnown ? _output?.ToString() ?? "null" : "?";
}
