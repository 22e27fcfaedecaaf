namespace ActorQuorum.Node.Instances;

/// <summary>Tracks open in-process requests, so that they can be failed when the actors have stopped without answering.</summary>
internal sealed class LocalRequests
{
    private readonly Lock _gate = new();
    private readonly LinkedList<LocalRequest> _open = [];

    public void Add(LocalRequest request)
    {
        lock (_gate) request.ListNode = _open.AddLast(request);
    }

    public void Remove(LocalRequest request)
    {
        lock (_gate)
        {
            if (request.ListNode is { } node) _open.Remove(node);
            request.ListNode = null;
        }
    }

    public void Fail(QuorumError error, string message)
    {
        LocalRequest[] open;
        lock (_gate) open = [.. _open];
        foreach (var request in open) request.Fail(error, message);
    }
}
