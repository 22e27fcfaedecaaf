using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.ClientSimulation.Network;

/// <summary>One direction of a call. Like TCP, it keeps the order, and holds everything back while packets are dropped.</summary>
internal sealed class Line(Entrance entrance, string client)
{
    private const int MaxLatencyMicroseconds = 1000;
    private static readonly TimeSpan s_resendPeriod = TimeSpan.FromMilliseconds(500);

    private readonly Queue<Action> _underWay = [];
    private SimulatedProcess? _receiver;

    public void Connect(SimulatedProcess receiver)
    {
        _receiver = receiver;
        if (_underWay.Count > 0) DeliverSoon();
    }

    public void Send(Action arrive)
    {
        _underWay.Enqueue(arrive);
        if (_underWay.Count == 1) DeliverSoon();
    }

    private void DeliverSoon() =>
        _receiver?.After(TimeSpan.FromMicroseconds(entrance.Cluster.Random.Next(MaxLatencyMicroseconds)), Deliver);

    private void Deliver()
    {
        if (entrance.CutClient == client) _receiver!.After(s_resendPeriod, Deliver);
        else while (_underWay.TryDequeue(out var arrive)) arrive();
    }
}
