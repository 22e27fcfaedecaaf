using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum;

/// <summary>Sends commands to processors.</summary>
public static class ProcessorCalls
{
    /// <summary>Sends a command to a processor. A follower forwards it to the leader.</summary>
    /// <param name="node">Any node of the cluster.</param>
    /// <param name="name">The name of the processor.</param>
    /// <param name="payload">The payload for the handler. Do not change the memory afterwards.</param>
    /// <param name="cancellationToken">Cancels only the wait. The command may still take effect.</param>
    /// <returns>The handler's result, after the command was committed and applied.</returns>
    /// <exception cref="QuorumException">
    /// The request failed. The command had no effect if a reachable member lacks the processor
    /// (<see cref="QuorumError.UnknownProcessor"/>) or the handler failed (<see cref="QuorumError.ProcessorFailed"/>).
    /// In other cases, <see cref="QuorumException.Error"/> indicates whether the command may have taken effect.
    /// </exception>
    public static async Task<Bytes> EnqueueAsync(
        this IQuorumNode node, string name, Bytes payload = default, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(name);
        if (ProcessorSet.ValidateName(name) is { } why) throw new ArgumentException(why, nameof(name));
        var result = await node.ProposeAsync(ProcessFields.Encode(name, payload.Span), cancellationToken).ConfigureAwait(false);
        return result.IsSuccess
            ? result.Payload
            : throw new QuorumException(ToError(result.Code), result.Error ?? "the command was refused without a reason");
    }

    private static QuorumError ToError(int code) => code switch
    {
        ProcessorRefusal.UnknownCode => QuorumError.UnknownProcessor,
        ProcessorRefusal.FailedCode => QuorumError.ProcessorFailed,
        _ => QuorumError.Refused,
    };
}
