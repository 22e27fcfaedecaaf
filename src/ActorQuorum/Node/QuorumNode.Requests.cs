using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Node;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;

namespace ActorQuorum;

// Submits commands (writes) and queries (reads) from this process. Each request passes admission control and goes to the actors, except
// that serializable reads use the published state directly. The server's requests complete in batches (see CompletionBatcher), and an
// application's requests complete individually.
public sealed partial class QuorumNode : IUrgentQueryHandler
{
    private const int MaxQueryAttempts = 3;

    private readonly CompletionBatcher _batcher = new();

    /// <summary>The delegate for <c>ReadAsync</c>, cached to avoid an allocation for each query.</summary>
    private Func<KeyValueView, LocalCall, ValueTask<CommandResult>> ReadView => field ??= ReadAsync;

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
        var view = _instance.Actors.View.State.View;
        bool isExpensive;
        using (DiskReads.Forbid()) isExpensive = view.IsExpensiveWrite(call.Payload);

        // The first estimate may not read from disk, so it reports any command that needs an uncached index block as expensive. Repeat the
        // estimate on a reader thread, which may read from disk.
        if (isExpensive)
        {
            isExpensive = await _instance.Reader.RunOnThreadAsync(call.Payload, view.IsExpensiveWrite, new(null, call.CancellationToken))
                .ConfigureAwait(false);
        }

        return isExpensive
            ? await ProposeExpensiveAsync(call.Payload, call.MaxWait, call.CancellationToken).ConfigureAwait(false)
            : await _instance.AskAsync(call).ConfigureAwait(false);
    }

    private ValueTask<CommandResult> QueryAsync(
        ReadOnlyMemory<byte> query, Consistency consistency, CompletionBatcher? batcher, Requester? requester,
        CancellationToken cancellationToken)
    {
        var call = new LocalCall(Command.IsForLeader(query) ? RequestKind.Lease : RequestKind.Query, query, cancellationToken)
        {
            Consistency = consistency, Batches = batcher, Read = ReadView, Requester = requester,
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
            ? await ReadAsync(view, call with { Reader = instance.Reader }).ConfigureAwait(false)
            : await instance.AskAsync(call).ConfigureAwait(false);
    }

    /// <summary>
    /// Runs a query inline if it is cheap and its data is cached. Otherwise, and for every hash, continues on another thread.
    /// </summary>
    private ValueTask<CommandResult> ReadAsync(KeyValueView view, LocalCall call)
    {
        long? steps = null;
        if (!Command.TryDecode(call.Payload, out var kind, out _) || kind != CommandKind.HashKV)
        {
            if (ValueReader.TryAtOnce((view, call.Payload), static read => read.view.Query(read.Payload), out var spent) is { } result)
                return new(result);
            steps = spent;
        }

        return FinishReadAsync(QueryOnThreadAsync(view, call, steps), view.Revision, call);
    }

    private async ValueTask<CommandResult> FinishReadAsync(Task<CommandResult> reading, long revision, LocalCall call)
    {
        try
        {
            return await reading.ConfigureAwait(false);
        }
        catch (ValueUnavailableException failure)
        {
            // A compaction may have deleted the value during the read. Retry on the latest state, which no longer refers to a compacted
            // value.
            if (call.Attempts + 1 < MaxQueryAttempts)
                return await _instance.AskAsync(call with { Attempts = call.Attempts + 1 }).ConfigureAwait(false);
            return failure.Problem == ValueProblem.Corrupt
                ? Rejection.ValueLost.At(revision)
                : throw CreateRejection(
                    QuorumError.TimedOut, "the values were compacted while they were read; retry, or ask for fewer keys");
        }
    }
}
