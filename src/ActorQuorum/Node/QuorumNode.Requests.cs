using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Node;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;

namespace ActorQuorum;

// Submits commands (writes) and queries (reads) from this process. Each request passes admission control and goes to the actors, except
// that serializable reads use the published state directly. The server's requests complete in batches (see CompletionBatcher), and an
// application's requests complete individually.
public sealed partial class QuorumNode : IUrgentQueryHandler
{
    private readonly CompletionBatcher _batcher = new();

    // Expensive writes are proposed one at a time. Once in the log, a write delays all later ones, so the other expensive writes wait here,
    // where cheap writes can overtake them.
    // A SemaphoreSlim needs no disposal unless its wait handle is used.
    private readonly SemaphoreSlim _expensiveWriteSlot = new(1);

    /// <inheritdoc/>
    public async Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
        await ProposeAsync(Copy(command, WriteEnvelope.NumberBytes), batcher: null, maxWait: null, cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    public async Task<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken = default) =>
        await QueryAsync(Copy(query, headerBytes: 0), consistency, batcher: null, requester: null, cancellationToken).ConfigureAwait(false);

    void IUrgentQueryHandler.QueryWithoutPool(UrgentQuery query) =>
        _instance.AskWithoutPool(query);

    ValueTask<CommandResult> IServedNode.ProposeInBatchAsync(
        ReadOnlyMemory<byte> command, TimeSpan? maxWait, CancellationToken cancellationToken) =>
        ProposeAsync(command, _batcher, maxWait, cancellationToken);

    ValueTask<CommandResult> IServedNode.QueryInBatchAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, Requester? requester, CancellationToken cancellationToken) =>
        QueryAsync(query, consistency, _batcher, requester, cancellationToken);

    /// <summary>
    /// Copies a payload, because the application may reuse its array at once. The copy has <see cref="Headroom"/> in front, so that the
    /// header with the write's sequence number can be added without another copy.
    /// </summary>
    private ReadOnlyMemory<byte> Copy(ReadOnlyMemory<byte> payload, int headerBytes)
    {
        ThrowIfTooLarge(payload);
        return Headroom.Copy(payload.Span, headerBytes).AsMemory(headerBytes);
    }

    private ValueTask<CommandResult> ProposeAsync(
        ReadOnlyMemory<byte> command, CompletionBatcher? batcher, TimeSpan? maxWait, CancellationToken cancellationToken)
    {
        var call = new LocalCall(RequestKind.Command, command, cancellationToken) { Batches = batcher, MaxWait = maxWait };
        return RequestCost.NeedsEstimate(command)
            ? EstimateAndProposeAsync(call)
            : _instance.AskAsync(call, Admit(command, cancellationToken));
    }

    private async ValueTask<CommandResult> EstimateAndProposeAsync(LocalCall call)
    {
        using var permit = Admit(call.Payload, call.CancellationToken);
        var view = View.State.View;
        bool isExpensive;
        using (DiskReads.Forbid()) isExpensive = view.IsExpensiveWrite(call.Payload);

        // The first estimate may not read from disk, so it reports any command that needs an uncached index block as expensive. Repeat the
        // estimate on a reader thread, which may read from disk.
        if (isExpensive)
        {
            isExpensive = await _instance.Reader.RunOnThreadAsync(call.Payload, view.IsExpensiveWrite, new(null, call.CancellationToken))
                .ConfigureAwait(false);
        }

        return isExpensive ? await ProposeExpensiveAsync(call).ConfigureAwait(false) : await _instance.AskAsync(call).ConfigureAwait(false);
    }

    private async Task<CommandResult> ProposeExpensiveAsync(LocalCall call)
    {
        var token = call.CancellationToken;
        if (!await _expensiveWriteSlot.WaitAsync(_options.Limits.RequestTimeout, token).ConfigureAwait(false)) throw CreateOverloaded();
        try
        {
            // Wait until all committed commands are applied, including an expensive one whose caller timed out and released the slot, so
            // that expensive commands cannot pile up in the log. Then reject the command if it costs too much.
            var instance = _instance;
            await instance.AskAsync(new(RequestKind.Query, ReadProbe.Barrier, token) { MaxWait = call.MaxWait }).ConfigureAwait(false);
            var view = instance.Actors.View.State.View;
            if (await Scheduler.RunOnNewThread(() => view.RejectIfExcessive(call.Payload)).ConfigureAwait(false) is { } rejection)
                return rejection;
            token.ThrowIfCancellationRequested();
            return await instance.AskAsync(new(RequestKind.Command, call.Payload, token)).ConfigureAwait(false);
        }
        catch (ValueUnavailableException failure)
        {
            throw failure.Problem == ValueProblem.Corrupt ? ValueReader.IndexCorruptError(failure) : CreateOverloaded();
        }
        finally
        {
            _expensiveWriteSlot.Release();
        }

        QuorumException CreateOverloaded() => CreateRejection(QuorumError.Overloaded, QueryExecutor.OverloadedMessage);
    }

    private ValueTask<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CompletionBatcher? batcher, Requester? requester,
        CancellationToken cancellationToken)
    {
        var call = new LocalCall(Command.IsForLeader(query) ? RequestKind.Lease : RequestKind.Query, query, cancellationToken)
        {
            Consistency = consistency, Batches = batcher, Requester = requester,
        };
        return call is { Kind: RequestKind.Query, Consistency: Consistency.Serializable }
            ? QueryLocallyAsync(call)
            : _instance.AskAsync(call, Admit(query, cancellationToken));
    }

    private async ValueTask<CommandResult> QueryLocallyAsync(LocalCall call)
    {
        using var permit = Admit(call.Payload, call.CancellationToken);

        // Yield, because an application that reads in a loop would otherwise never return to its caller.
        if (call.Batches is null) await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        _services.Metrics.RecordSerializableRead();
        var instance = _instance;

        // Read the published state (an immutable view of the store) directly if it is available. Otherwise go through the actors.
        return instance.TryRead() is { } view
            ? await instance.Queries.ExecuteAsync(view, call).ConfigureAwait(false)
            : await instance.AskAsync(call).ConfigureAwait(false);
    }
}
