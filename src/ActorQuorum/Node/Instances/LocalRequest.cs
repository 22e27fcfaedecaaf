using System.Threading.Tasks.Sources;
using ActorQuorum.Platform;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Node.Instances;

/// <summary>A request from a caller in this process.</summary>
internal readonly record struct LocalCall(RequestKind Kind, ReadOnlyMemory<byte> Payload, CancellationToken CancellationToken)
{
    public Consistency Consistency { get; init; } = Consistency.Linearizable;

    /// <inheritdoc cref="Request.IsFromNode"/>
    public bool IsFromNode { get; init; }

    /// <inheritdoc cref="Request.MaxWait"/>
    public TimeSpan? MaxWait { get; init; }

    /// <summary>Completes the call as part of a batch. Null if the caller's continuation might block.</summary>
    public CompletionBatcher? Batches { get; init; }

    /// <summary>The remote client that sent a query. Null for the application that embeds the node.</summary>
    public Requester? Requester { get; init; }
}

/// <summary>
/// A pooled <see cref="IValueTaskSource{TResult}"/> that carries one <see cref="LocalCall"/> to the NodeActor, and its result back to the
/// caller. For a query, the NodeActor responds with a state of the store, on which the <see cref="QueryExecutor"/> computes the result.
/// </summary>
/// <remarks>
/// The caller must await it exactly once, which releases its admission permit and the memory reserved for a large result. The call
/// completes with the first of three events: the NodeActor's response, a cancellation, or the node's termination. The object is reused only
/// in the first case, so that a late response cannot reach the next caller.
/// </remarks>
internal sealed class LocalRequest(LocalRequestPool pool, MemoryBudget memory, QueryExecutor queries)
    : IReplyTo, IThreadPoolWorkItem, IValueTaskSource<CommandResult>
{
    private ManualResetValueTaskSourceCore<CommandResult> _completion;
    private State _state;
    private LocalCall _call;
    private PendingRequestLimiter.Permit? _permit;
    private (RaftActors Actors, Request Request) _sent;
    private CancellationTokenRegistration _cancellation;
    private int _reservedBytes;

    /// <summary>The outcome to deliver: a command result, the state on which to run the query, or an exception.</summary>
    private object? _outcome;

    /// <summary>
    /// <c>Open</c> is a call in progress. <c>Responded</c> means that the NodeActor completed it, and <c>Abandoned</c> that a cancellation
    /// or the node's termination did.
    /// </summary>
    private enum State
    {
        Unused,
        Open,
        Responded,
        Abandoned,
    }

    public ValueTask<CommandResult> Open(in LocalCall call, PendingRequestLimiter.Permit? permit = null)
    {
        (_call, _permit) = (call, permit);
        Interlocked.Exchange(ref _state, State.Open);
        return new(this, _completion.Version);
    }

    public void Send(RaftActors actors, TimeSpan timeout)
    {
        var isFromServer = _call.Batches is not null;

        // OwnsHeadroom lets the node write a header into the spare bytes before the payload.
        _sent = (actors, new(_call.Kind, _call.Consistency, _call.Payload, timeout, this)
        {
            OwnsHeadroom = true, IsFromNode = _call.IsFromNode, MaxWait = _call.MaxWait,
        });
        actors.Submit(_sent.Request, isFromServer);
        _cancellation = _call.CancellationToken.UnsafeRegister(static (self, token) => ((LocalRequest)self!).Cancel(token), this);
    }

    public void Respond(CommandResult result)
    {
        if (!TryComplete(State.Responded)) return;

        // A large result must fit into the clients' memory budget. Otherwise the caller gets an error that says the response was lost.
        if (result.Payload.Length > MemoryBudget.SmallBytes)
        {
            if (memory.TryReserve(result.Payload.Length)) _reservedBytes = result.Payload.Length;
            else result = Rejection.ResponseLost.At(result.Revision);
        }

        Schedule(result);
    }

    public void RespondFrom(KeyValueView view)
    {
        if (TryComplete(State.Responded)) Schedule(view);
    }

    public void Fail(QuorumError error, string message)
    {
        if (TryComplete(State.Responded)) Schedule(new QuorumException(error, message));
    }

    /// <summary>Fails an open call without the NodeActor. Any thread can do this at any time.</summary>
    public void Abandon(QuorumError error, string message)
    {
        if (TryComplete(State.Abandoned)) Schedule(new QuorumException(error, message));
    }

    /// <summary>Delivers the outcome, and runs the caller's continuation.</summary>
    public void Execute()
    {
        if (_outcome is CommandResult result) _completion.SetResult(result);
        else if (_outcome is KeyValueView view) _ = ReadAsync(view);
        else _completion.SetException((Exception)_outcome!);
    }

    ValueTaskSourceStatus IValueTaskSource<CommandResult>.GetStatus(short token) => _completion.GetStatus(token);

    void IValueTaskSource<CommandResult>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _completion.OnCompleted(continuation, state, token, flags);

    CommandResult IValueTaskSource<CommandResult>.GetResult(short token)
    {
        if (_completion.GetStatus(token) == ValueTaskSourceStatus.Pending) throw new InvalidOperationException("The call has not ended.");
        try
        {
            return _completion.GetResult(token);
        }
        finally
        {
            Release();
        }
    }

    private bool TryComplete(State finalState) => Interlocked.CompareExchange(ref _state, finalState, State.Open) == State.Open;

    private void Cancel(CancellationToken cancellationToken)
    {
        if (!TryComplete(State.Abandoned)) return;
        _sent.Actors.Cancel(_sent.Request);
        Schedule(new TaskCanceledException("A task was canceled.", null, cancellationToken));
    }

    private void Schedule(object outcome)
    {
        _outcome = outcome;
        if (_call.Batches is { } batches) batches.Add(this);
        else ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
    }

    private async Task ReadAsync(KeyValueView view)
    {
        try
        {
            _outcome = await queries.ExecuteAsync(view, _call).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // The caller gets the exception.
            _outcome = failure;
        }

        Execute();
    }

    private void Release()
    {
        // Dispose waits for a running cancellation callback, which could otherwise complete the next call.
        _cancellation.Dispose();
        _permit?.Dispose();
        if (_reservedBytes > 0) memory.Return(_reservedBytes);
        (_call, _sent, _cancellation, _reservedBytes, _outcome) = (default, default, default, 0, null);
        _completion.Reset();
        pool.Return(this, isReusable: _state == State.Responded);
    }
}
