using ActorQuorum.Capabilities;
using ActorQuorum.Commands;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Runtime;

namespace ActorQuorum;

/// <content>Commands and queries, with individual or batched completion.</content>
public sealed partial class QuorumNode : IBatchedNode
{
    private readonly AnswerBatches _batches = new();

    /// <inheritdoc/>
    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        ProposeAsync(command, null, cancellationToken);

    /// <inheritdoc/>
    public Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
        QueryAsync(query, consistency, null, cancellationToken);

    Task<CommandResult> IBatchedNode.ProposeInBatchAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        ProposeAsync(command, _batches, cancellationToken);

    Task<CommandResult> IBatchedNode.QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        QueryAsync(query, consistency, _batches, cancellationToken);

    private async Task<CommandResult> ProposeAsync(
        ReadOnlyMemory<byte> command, AnswerBatches? batches, CancellationToken cancellationToken)
    {
        using var permit = Admit(command, cancellationToken);
        if (RequestCost.NeedsEstimate(command) && await IsExpensiveAsync(command, batches, cancellationToken).ConfigureAwait(false))
            return await ProposeExpensiveAsync(command, cancellationToken).ConfigureAwait(false);
        using var request = _instance.Ask(RequestKind.Command, Consistency.Linearizable, command, batches, cancellationToken);
        return (await request.Task.ConfigureAwait(false)).Result!;
    }

    private async Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, AnswerBatches? batches, CancellationToken cancellationToken)
    {
        var kind = Command.IsForLeader(query) ? RequestKind.Lease : RequestKind.Query;
        using var permit = Admit(query, cancellationToken);
        using var request = _instance.Ask(kind, consistency, query, batches, cancellationToken);
        var answer = await request.Task.ConfigureAwait(false);
        if (answer.View is not { } view) return answer.Result!;
        return view.IsExpensive(query)
            ? await QueryExpensiveAsync(view, query, cancellationToken).ConfigureAwait(false)
            : view.Query(query);
    }
}
