using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Requests;

/// <summary>
/// The node's own write session (dissertation §6.3). It gives each command from a local caller a sequence number, by which the state
/// machine detects duplicates, so that the node can safely retry the command after a leader change. Each command also carries the *floor*,
/// the lowest number that is still pending, so that older results can be discarded.
/// </summary>
internal sealed class NodeWriteSession(ReplicaView replica, PendingRequests pending)
{
    /// <summary>The request ID for each sequence number from the floor upwards.</summary>
    private readonly Dictionary<long, long> _requestIds = [];
    private long _floor;
    private long _nextNumber;

    /// <summary>Returns the pending request with a sequence number, or null.</summary>
    public Request? Find(long number) => _requestIds.TryGetValue(number, out var id) ? pending.Find(id) : null;

    /// <summary>Assigns a sequence number to a command, unless it has one.</summary>
    public void AssignSequenceNumber(Request request)
    {
        if (request is not { Kind: RequestKind.Command, IsForwarded: false, SequencedPayload.IsEmpty: true }) return;

        // Send the command unchanged if its client has already numbered it, or if it discards corrupt values, which is idempotent and so
        // can be retried without a number.
        if (WriteEnvelope.Open(request.Payload, out _).Number is not null || DiscardValuesCommand.Is(request.Payload.Span))
        {
            request.SequencedPayload = request.Payload;
        }
        else
        {
            while (_floor < _nextNumber && Find(_floor) is null) _requestIds.Remove(_floor++);
            var number = new WriteNumber((long)replica.Seed, _nextNumber, _floor, replica.State.AppliedIndex) { IsFromNode = true };

            // If the payload has spare bytes in front (headroom), write the number there instead of copying the payload.
            request.SequencedPayload = request.OwnsHeadroom
                ? WriteEnvelope.PrependNumber(request.Payload, number)
                : WriteEnvelope.AddNumber(request.Payload.Span, number);
            request.OwnsHeadroom = false;
            _requestIds.Add(_nextNumber++, request.Id);
        }
    }
}
