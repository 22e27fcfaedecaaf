namespace ActorQuorum.TestKit.Linearizability;

/// <summary>A client's operation. Times can have any unit and origin, because only their order matters.</summary>
/// <typeparam name="TInput">The type of requests.</typeparam>
/// <typeparam name="TOutput">The type of responses.</typeparam>
public sealed record Operation<TInput, TOutput>
{
    /// <summary>Creates an operation with a response.</summary>
    /// <param name="client">The client.</param>
    /// <param name="input">The request.</param>
    /// <param name="output">The response.</param>
    /// <param name="callTime">A time before the request was sent.</param>
    /// <param name="returnTime">A time after the response arrived.</param>
    /// <exception cref="ArgumentException">The return is before the call.</exception>
    public Operation(int client, TInput input, TOutput output, long callTime, long returnTime)
        : this(client, input, callTime)
    {
        if (returnTime < callTime)
            throw new ArgumentException(
                $"Client {client}'s '{input}' returned at {returnTime}, before its call at {callTime}: take both times from one clock.",
                nameof(returnTime));
        Outcome = new(output);
        ReturnTime = returnTime;
    }

    /// <summary>Creates an operation with an unknown outcome. It can take effect at any time after its call, or never.</summary>
    /// <param name="client">The client.</param>
    /// <param name="input">The request.</param>
    /// <param name="callTime">A time before the request was sent.</param>
    public Operation(int client, TInput input, long callTime)
    {
        Client = client;
        Input = input;
        CallTime = callTime;
    }

    /// <summary>The client, which has its own row in the diagram.</summary>
    public int Client { get; }

    /// <summary>The request.</summary>
    public TInput Input { get; }

    /// <summary>The response, or an unknown outcome.</summary>
    public Outcome<TOutput> Outcome { get; }

    /// <summary>A time before the request was sent.</summary>
    public long CallTime { get; }

    /// <summary>A time after the response arrived; null if the outcome is unknown.</summary>
    public long? ReturnTime { get; }
}
