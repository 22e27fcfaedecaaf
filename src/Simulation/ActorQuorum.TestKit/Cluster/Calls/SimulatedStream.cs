using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Cluster.Calls;

/// <summary>
/// One direction of a <see cref="SimulatedCall"/> (a simulated gRPC call). Like TCP, it delivers messages in order, and while the link
/// drops packets it holds them back and retransmits periodically.
/// </summary>
internal sealed class SimulatedStream(ClientLink link, SimulatedNode node, SimulatedProcess receiver, bool carriesResponses = false)
{
    private static readonly TimeSpan s_resendPeriod = TimeSpan.FromMilliseconds(500);

    private readonly Queue<Action> _inFlight = [];

    /// <summary>Whether the call is a read or a write, as opposed to a keep-alive, a watch or a probe.</summary>
    public bool CarriesData { get; init; }

    private bool IsBlocked =>
        !link.Reaches(node) || (carriesResponses && link.IsInboundCut)
        || (CarriesData && (carriesResponses ? link.DropsResponses : link.DropsRequests));

    public bool HasUndelivered => _inFlight.Count > 0;

    public void DropUndelivered() => _inFlight.Clear();

    public void Send(Action arrive)
    {
        if (!carriesResponses) link.LastNode = node;
        _inFlight.Enqueue(arrive);
        if (_inFlight.Count == 1) receiver.After(link.NextLatency(), Deliver);
    }

    private void Deliver()
    {
        if (IsBlocked) receiver.After(s_resendPeriod, Deliver);
        else while (_inFlight.TryDequeue(out var arrive)) arrive();
    }
}
