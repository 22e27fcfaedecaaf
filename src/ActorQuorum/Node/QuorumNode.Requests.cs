using ActorQuorum.Commands;
using ActorQuorum.Node;
using ActorQuorum.Node.Instances;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Requests;

namespace ActorQuorum;

/// <content>Commands and queries, with individual or batched completion.</content>
public sealed partial class QuorumNode
{
    private readonly AnswerBatches _batches = new();

    /// <inheritdoc/>
    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        ProposeAsync(command, null, cancellationToken);

    /// <inheritdoc/>
    public Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
        QueryAsync(query, consistency, null, cancellationToken);

    Task<CommandResult> IServedNode.ProposeInBatchAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        ProposeAsync(command, _batches, cancellationToken);

    Task<CommandResult> IServedNode.QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        QueryAsync(query, consistency, _batches, cancellationToken);

    private async Task<CommandResult> ProposeAsync(
        ReadOnlyMemory<byte> command, AnswerBatches? batches, CancellationToken cancellationToken)
    {
        using var permit = Admit(command, cancellationToken);
        if (RequestCost.NeedsEstimate(command) && _instance.Actors.View.State.View.IsExpensiveWrite(command))
            return await ProposeExpensiveAsync(command, cancellationToken).ConfigureAwait(false);
        using var request = _instance.Ask(RequestKind.Command, Consistency.Linearizable, command, batches, cancellationToken);
        return (await request.Task.ConfigureAwait(false)).Result!;
    }

    private async Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, AnswerBatches? batches, CancellationToken cancellationToken)
    {
        var kind = Command.IsForLeader(query) ? RequestKind.Lease : RequestKind.Query;
        using var permit = Admit(query, cancellationToken);
        KeyValueView? view = null;
        if (kind == RequestKind.Query && consistency == Consistency.Serializable)
        {
            // Yield, because a program that reads in a loop would otherwise never return to its caller.
            if (batches is null) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            _services.Tally.RecordSerializableRead();
            view = _instance.TryRead();
        }

        if (view is null)
        {
            using var request = _instance.Ask(kind, consistency, query, batches, cancellationToken);
            var answer = await request.Task.ConfigureAwait(false);
            if ((view = answer.View) is null) return answer.Result!;
        }

        return view.IsExpensive(query)
            ? await QueryExpensiveAsync(view, query, cancellationToken).ConfigureAwait(false)
            : view.Query(query);
    }
}
