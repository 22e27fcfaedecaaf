using ActorQuorum.Platform;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Node.Instances;

/// <summary>The answer to an in-process request: a result, a view for the caller to query on its own thread, or an error.</summary>
internal readonly record struct LocalAnswer(CommandResult? Result, KeyValueView? View, QuorumException? Error);

/// <summary>A request from a caller in this process. The caller disposes the request after receiving the answer.</summary>
/// <param name="memory">The budget that a large answer is charged to until the request is disposed.</param>
/// <param name="open">The open requests of the node.</param>
/// <param name="batches">Delivers the answer as part of a batch. Null if the caller's continuation might block.</param>
internal sealed class LocalRequest(MemoryBudget memory, LocalRequests open, AnswerBatches? batches)
    : TaskCompletionSource<LocalAnswer>(batches is null ? TaskCreationOptions.RunContinuationsAsynchronously : TaskCreationOptions.None),
        IReplyTo, IDisposable
{
    private (RaftActors Actors, Request Request) _sent;
    private CancellationTokenRegistration _cancellation;
    private int _takenBytes;

    public LinkedListNode<LocalRequest>? ListNode { get; set; }

    public void Send(Request request, RaftActors actors, CancellationToken cancellationToken)
    {
        _sent = (actors, request);
        actors.Submit(request);
        _cancellation = cancellationToken.UnsafeRegister(static (self, token) => ((LocalRequest)self!).Cancel(token), this);
    }

    public void Answer(CommandResult result)
    {
        if (result.Payload.Length > MemoryBudget.SmallBytes)
        {
            if (memory.TryTake(result.Payload.Length)) _takenBytes = result.Payload.Length;
            else result = Refusal.AnswerLost.At(result.Revision);
        }

        Complete(new(result, null, null));
    }

    public void AnswerFrom(KeyValueView view) => Complete(new(null, view, null));

    public void Fail(QuorumError error, string message) => Complete(new(null, null, new(error, message)));

    /// <summary>Completes the task. The caller's continuation runs inline only if the request is batched.</summary>
    public void Deliver(in LocalAnswer answer)
    {
        var isDelivered = answer.Error is { } error ? TrySetException(error) : TrySetResult(answer);
        if (!isDelivered) ReturnMemory();
    }

    public void Dispose()
    {
        _cancellation.Dispose();
        open.Remove(this);
        ReturnMemory();
    }

    private void Complete(in LocalAnswer answer)
    {
        if (batches is null) Deliver(answer);
        else batches.Add(this, answer);
    }

    private void Cancel(CancellationToken cancellationToken)
    {
        _sent.Actors.Cancel(_sent.Request);
        TrySetCanceled(cancellationToken);
    }

    private void ReturnMemory()
    {
        if (_takenBytes > 0) memory.Return(Interlocked.Exchange(ref _takenBytes, 0));
    }
}
