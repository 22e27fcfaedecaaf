using ActorQuorum.Durability.Values;
using ActorQuorum.Node.Instances;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>
/// A request that a test has sent to a node of a <see cref="SimulatedCluster"/>. It completes as the simulation runs, so run the cluster
/// until <see cref="IsEnded"/> is true and then read <see cref="Result"/> or <see cref="Error"/>.
/// </summary>
public sealed class SimulatedRequest
{
    /// <summary>
    /// Limits a simulated slow read to 2^10 ms, about one second. Longer delays would make lock holders lose their leases too often.
    /// </summary>
    private const int SlowReadDelayDoublings = 11;

    private readonly ReadOnlyMemory<byte> _payload;
    private readonly SimulatedNode _node;

    /// <summary>
    /// The actors of the process that received the request, or null if the node was down. A restart replaces the node's actors.
    /// </summary>
    private readonly RaftActors? _receiver;
    private readonly long _minRevision;

    /// <summary>Creates a request whose response must have at least the revision <paramref name="minRevision"/>.</summary>
    internal SimulatedRequest(SimulatedNode node, ReadOnlyMemory<byte> payload, long minRevision)
    {
        _minRevision = minRevision;
        _node = node;
        _receiver = node.IsRunning ? node.Actors : null;
        _payload = payload;
    }

    internal bool IsWrite { get; init; }

    internal SlowReads? SlowReads { get; init; }

    /// <summary>Sends the request to its node.</summary>
    internal Action<IReplyTo> Submit { get; init; } = static _ => { };

    internal Action? CancelOnNode { get; init; }

    internal Action? Completed { get; set; }

    /// <summary>Whether the request has completed with a response or an error. It fails if the node stops first.</summary>
    public bool IsEnded => Result is not null || Error is not null;

    /// <summary>The result, or null if the request is pending or has failed.</summary>
    public CommandResult? Result { get; private set; }

    /// <summary>The error, or null.</summary>
    public QuorumError? Error { get; private set; }

    /// <summary>The error message, or null.</summary>
    public string? Message { get; private set; }

    /// <summary>The value that a read returned, or null.</summary>
    public string? Value => Result is null ? null : StringCommands.ReadValue(Result);

    internal IReplyTo ReplyTo => new Reply(this);

    /// <summary>Fails the request with an unknown outcome if the process that received it is no longer running.</summary>
    internal void FailIfDisconnected()
    {
        if (!IsEnded && (_receiver is null || _node.Actors != _receiver || !_node.IsRunning))
            Fail(QuorumError.OutcomeUnknown, $"{_node.Name} is gone");
    }

    /// <summary>Abandons the request, like a caller whose cancellation token is cancelled.</summary>
    internal void Cancel()
    {
        FailIfDisconnected();
        if (IsEnded) return;
        CancelOnNode?.Invoke();
        Fail(QuorumError.OutcomeUnknown, "the caller has given up");
    }

    private void Complete(CommandResult result)
    {
        // A client that has timed out ignores the response.
        if (Error is not null) return;
        Core.Invariant.Check(Result is null, "a request was answered twice");

        // The revision of an UnknownCommand rejection is not checked, because the node produces it without reading its state.
        if (result.Revision < _minRevision && result.Code != Rejection.UnknownCommand.Code)
        {
            throw new GuaranteeViolationException(
                "AnswerIsFresh",
                $"{_node.Name} answers at revision {result.Revision}, but revision {_minRevision} was applied before the request"
                + (IsWrite ? ", a write" : "") + (result.IsSuccess ? "" : $": {result.Error}"));
        }

        // A node must apply a write to its own store before it responds.
        if (IsWrite && result.Revision > _receiver!.View.State.View.Revision)
            throw new GuaranteeViolationException("AppliedBeforeAnswer", $"{_node.Name} answers a write that it has not applied yet");
        Result = result;
        Completed?.Invoke();
    }

    /// <summary>
    /// Executes a read like a real node: first from the cache, then from the disk, and with a new request if compaction has freed the value
    /// in the meantime. Unless <paramref name="mayWait"/> is true, a cache miss starts a simulated slow read.
    /// </summary>
    private void Read(KeyValueView view, bool mayWait)
    {
        CommandResult? result;
        try
        {
            result = mayWait ? view.Query(_payload) : DiskReads.TryReadFromCache(_payload, query => view.Query(query));
        }
        catch (ValueUnavailableException failure) when (failure.Problem == ValueProblem.Corrupt)
        {
            // A real node waits for the value on another thread, until the request times out.
            Fail(QuorumError.TimedOut, failure.Message);
            return;
        }
        catch (ValueUnavailableException failure) when (SlowReads is not null || view.Index.HasFiles)
        {
            // The value was freed after the read began. Check that freeing it was legitimate, and send the request again.
            SlowReads?.Check(_node, failure);
            SlowReads?.Coverage.SlowRequests += 1;
            Submit(ReplyTo);
            return;
        }

        if (result is not null)
        {
            Complete(result);
            return;
        }

        // A null result is a cache miss, so finish the read after a simulated disk delay.
        SlowReads!.Coverage.SlowRequests++;
        SlowReads.ContinueLater(_node, () => Read(view, mayWait: true), FailIfDisconnected, SlowReadDelayDoublings);
    }

    private void Fail(QuorumError error, string message)
    {
        if (Error is not null) return;
        Core.Invariant.Check(Result is null, "a request was answered and failed");
        Error = error;
        Message = message;
        Completed?.Invoke();
    }

    private sealed class Reply(SimulatedRequest request) : IReplyTo
    {
        public void Respond(CommandResult result) => request.Complete(result);

        public void RespondFrom(KeyValueView view) => request.Read(view, mayWait: request.SlowReads is null);

        public void Fail(QuorumError error, string message) => request.Fail(error, message);
    }
}
