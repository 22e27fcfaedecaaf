using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster;

// Key-value requests that a test sends directly to a simulated node, bypassing the client library. Each method returns at once, and the
// request completes as the simulation runs.
public sealed partial class SimulatedCluster
{
    private readonly List<SimulatedRequest> _requests = [];

    /// <summary>Delays reads of values from disk, or null if every read completes immediately.</summary>
    internal SlowReads? SlowReads { get; set; }

    /// <summary>Counts the client-side situations that the run has exercised.</summary>
    internal ClientCounts ClientCoverage { get; } = new();

    /// <summary>Sends a request to set a key.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <param name="lease">The id of the lease to attach the key to; 0 for none.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Put(SimulatedNode node, string key, string value, double timeoutSeconds = 5, long lease = 0) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, StringCommands.Put(key, value, lease), timeoutSeconds);

    /// <summary>Sends a request to delete a key.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="key">The key.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Delete(SimulatedNode node, string key, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, StringCommands.Delete(key), timeoutSeconds);

    /// <summary>Sends a request to set a key if it has the expected value.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="key">The key.</param>
    /// <param name="expected">The expected value; null if the key must not exist.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest CompareAndSet(SimulatedNode node, string key, string? expected, string value, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, StringCommands.CompareAndSet(key, expected, value), timeoutSeconds);

    /// <summary>Sends a command to a processor (a user's command handler that runs on the leader).</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="processor">The processor's name.</param>
    /// <param name="payload">The payload for the handler.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes. The response contains the handler's result.</returns>
    public SimulatedRequest Enqueue(SimulatedNode node, string processor, Bytes payload, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, ProcessFields.Encode(processor, payload.Span), timeoutSeconds);

    /// <summary>Sends a request to compact the store's history.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="revision">The oldest revision that can still be read.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Compact(SimulatedNode node, long revision, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Command, Consistency.Linearizable, StringCommands.Compact(revision), timeoutSeconds);

    /// <summary>Sends a request to read a key.</summary>
    /// <param name="node">The node that receives the request.</param>
    /// <param name="key">The key.</param>
    /// <param name="consistency">The required consistency.</param>
    /// <param name="timeoutSeconds">The timeout in virtual seconds.</param>
    /// <returns>The request. Run the cluster until it completes.</returns>
    public SimulatedRequest Get(
        SimulatedNode node, string key, Consistency consistency = Consistency.Linearizable, double timeoutSeconds = 5) =>
        Send(node, RequestKind.Query, consistency, StringCommands.Get(key), timeoutSeconds);

    /// <summary>Fails the pending requests to nodes that have stopped or restarted. Their outcome is reported as unknown.</summary>
    internal void FailDisconnectedRequests()
    {
        _requests.RemoveAll(request => request.IsEnded);
        foreach (var request in _requests.ToArray()) request.FailIfDisconnected();
    }

    internal long LatestRevision => RunningNodes.Select(node => node.Revision).DefaultIfEmpty().Max();

    /// <summary>Sends an encoded request. The revision of a response about a lease is not checked.</summary>
    internal SimulatedRequest Send(
        SimulatedNode node, RequestKind kind, Consistency consistency, ReadOnlyMemory<byte> payload, double timeoutSeconds = 5,
        TimeSpan? maxWait = null)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (kind == RequestKind.Lease) consistency = Consistency.Serializable;

        // Everything that any node has applied is committed, so a linearizable response must have at least the highest revision of any
        // node. Only the node's own revision is required if it has left to form its own cluster (it has an OriginalNode), or if the test
        // lets the members' histories diverge (AllowsForks). A stopped node then has no minimum.
        var minRevision = node.OriginalNode is null && !Invariants.AllowsForks ? LatestRevision : node.IsRunning ? node.Revision : 0;
        Request? sent = null;
        var request = new SimulatedRequest(node, payload, consistency == Consistency.Linearizable ? minRevision : 0)
        {
            IsWrite = kind == RequestKind.Command,
            SlowReads = SlowReads,
            Submit = reply => node.Actors!.Submit(
                sent = new(kind, consistency, payload, TimeSpan.FromSeconds(timeoutSeconds), reply) { MaxWait = maxWait }),
            CancelOnNode = () => node.Actors!.Cancel(sent!),
        };
        _requests.Add(request);
        if (node.IsRunning) request.Submit(request.ReplyTo);

        // A running node fails the request at its timeout. This timer covers the case in which the node is down or stops itself.
        Simulation.After(TimeSpan.FromSeconds(Math.Max(0, timeoutSeconds)), request.FailIfDisconnected);
        return request;
    }
}
