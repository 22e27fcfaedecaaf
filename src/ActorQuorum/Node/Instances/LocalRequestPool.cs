using ActorQuorum.Platform;

namespace ActorQuorum.Node.Instances;

/// <summary>
/// The object pool of a node's <see cref="LocalRequest"/>s. It also tracks those in use, so that they can be failed when the actors stop
/// without responding.
/// </summary>
internal sealed class LocalRequestPool(MemoryBudget memory, QueryExecutor queries)
{
    public const int MaxUnused = 1024;

    private readonly Lock _gate = new();
    private readonly HashSet<LocalRequest> _all = [];
    private readonly Stack<LocalRequest> _unused = [];

    public LocalRequest Rent()
    {
        lock (_gate)
        {
            if (!_unused.TryPop(out var request)) _all.Add(request = new(this, memory, queries));
            return request;
        }
    }

    public void Return(LocalRequest request, bool isReusable)
    {
        lock (_gate)
        {
            if (isReusable && _unused.Count < MaxUnused) _unused.Push(request);
            else _all.Remove(request);
        }
    }

    public void Fail(QuorumError error, string message)
    {
        LocalRequest[] all;
        lock (_gate) all = [.. _all];
        foreach (var request in all) request.Abandon(error, message);
    }
}
