namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>A node that answers reads. It fails every write with the given error, or never answers it if the error is null.</summary>
internal sealed class ReadOnlyNode(QuorumNode node, QuorumError? error, string message = "the write failed") : WrappedNode(node)
{
    public override Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        error is null
            ? new TaskCompletionSource<CommandResult>().Task.WaitAsync(cancellationToken)
            : Task.FromException<CommandResult>(new QuorumException(error.Value, message));
}
