using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Node;
using ActorQuorum.Node.Instances;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum;

/// <content>Commands and queries, with individual or batched completion.</content>
public sealed partial class QuorumNode
{
    private const int MaxQueryAttempts = 3;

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
        for (var attempt = 1; ; attempt++)
        {
            var instance = _instance;
            KeyValueView? view = null;
            if (kind == RequestKind.Query && consistency == Consistency.Serializable)
            {
                // Yield, because a program that reads in a loop would otherwise never return to its caller.
                if (batches is null) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
                _services.Tally.RecordSerializableRead();
                view = instance.TryRead();
            }

            if (view is null)
            {
                using var request = instance.Ask(kind, consistency, query, batches, cancellationToken);
                var answer = await request.Task.ConfigureAwait(false);
                if ((view = answer.View) is null) return answer.Result!;
            }

            try
            {
                return view.IsExpensive(query)
                    ? await QueryExpensiveAsync(instance.Reader, view, query, cancellationToken).ConfigureAwait(false)
                    : await instance.Reader.QueryAsync((view, query), static read => read.view.Query(read.query), cancellationToken)
                        .ConfigureAwait(false);
            }
            catch (ValueUnavailableException failure)
            {
                // The value may have been compacted during the read. A newer view then does not need it.
                if (attempt < MaxQueryAttempts) continue;
                return failure.Problem == ValueProblem.Damaged
                    ? Refusal.ValueLost.At(view.Revision)
                    : throw Refused(QuorumError.TimedOut, "the values were compacted while they were read; retry, or ask for fewer keys");
            }
        }
    }
}
