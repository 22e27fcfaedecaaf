using System.Collections.Immutable;
using Akka.Actor;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// Sends the responses to writes for a <see cref="QuorumJournal"/> that is sharded over several clusters, in place of Akka's
/// <c>AsyncWriteJournal</c>.
/// </summary>
/// <remarks>
/// Akka's base class responds to all actors in the order of their requests, so one unavailable cluster would block the actors of all other
/// clusters (head-of-line blocking). This class preserves the order only per actor. It is used only from within the journal actor.
/// </remarks>
internal sealed class DirectReplies(IActorRef journal)
{
    private readonly Dictionary<IActorRef, Queue<Pending>> _pending = [];

    /// <summary>
    /// Whether the base class has responded to all writes that it received before this class took over. Until then, responses are held back
    /// to keep each actor's order.
    /// </summary>
    private bool _hasBaseFinished;

    /// <summary>
    /// Returns an empty write to send to the base class as a marker. Its response arrives after all earlier responses of the base class.
    /// </summary>
    public WriteMessages CreateLastQueuedWrite() => new([], journal, actorInstanceId: 0);

    /// <summary>Responds to a write request when it completes.</summary>
    /// <param name="request">The request.</param>
    /// <param name="writing">Completes with the reason for each rejected atomic write, or with null if none was rejected.</param>
    public void Add(WriteMessages request, Task<IImmutableList<Exception?>?> writing)
    {
        var writer = request.PersistentActor;
        if (!_pending.TryGetValue(writer, out var queue)) queue = _pending[writer] = new(1);
        queue.Enqueue(new(request, writing));
        writing.ConfigureAwait(false).GetAwaiter().OnCompleted(() => journal.Tell(new WriteCompleted(writer), ActorRefs.NoSender));
    }

    public bool TryHandle(object message)
    {
        switch (message)
        {
            case WriteCompleted(var writer):
                ReplyToCompleted(writer);
                return true;

            // The base class has responded to the marker from CreateLastQueuedWrite.
            case WriteMessagesSuccessful or WriteMessagesFailed:
                _hasBaseFinished = true;
                foreach (var writer in _pending.Keys.ToList()) ReplyToCompleted(writer);
                return true;
            default:
                return false;
        }
    }

    private void ReplyToCompleted(IActorRef writer)
    {
        if (!_hasBaseFinished || !_pending.TryGetValue(writer, out var queue)) return;
        while (queue.TryPeek(out var next) && next.Writing.IsCompleted) Reply(queue.Dequeue());
        if (queue.Count == 0) _pending.Remove(writer);
    }

    private void Reply(Pending completed)
    {
        var (request, writing) = completed;
        var writer = request.PersistentActor;
        var failure = writing.IsCompletedSuccessfully ? null : writing.Exception?.InnerException ?? new OperationCanceledException();
        var rejections = failure is null ? writing.Result : null;
        var count = request.Messages.Count(envelope => envelope is AtomicWrite);
        writer.Tell(failure is null ? WriteMessagesSuccessful.Instance : new WriteMessagesFailed(failure, count), journal);
        var number = 0;
        foreach (var envelope in request.Messages)
        {
            if (envelope is not AtomicWrite atomic)
            {
                writer.Tell(new LoopMessageSuccess(envelope.Payload, request.ActorInstanceId), envelope.Sender);
                continue;
            }

            var rejection = rejections?[number++];
            foreach (var next in (IEnumerable<IPersistentRepresentation>)atomic.Payload)
                writer.Tell(CreateReply(next, failure, rejection, request.ActorInstanceId), next.Sender);
        }
    }

    private static object CreateReply(IPersistentRepresentation written, Exception? failure, Exception? rejection, int instance)
    {
        if (failure is not null) return new WriteMessageFailure(written, failure, instance);
        return rejection is null ? new WriteMessageSuccess(written, instance) : new WriteMessageRejected(written, rejection, instance);
    }

    private sealed record Pending(WriteMessages Request, Task<IImmutableList<Exception?>?> Writing);

    private sealed record WriteCompleted(IActorRef Writer) : INoSerializationVerificationNeeded;
}
