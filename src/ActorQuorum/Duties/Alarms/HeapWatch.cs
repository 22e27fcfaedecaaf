using ActorQuorum.Platform;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Replicas;

namespace ActorQuorum.Duties.Alarms;

/// <summary>Reports a node's memory to the account of the process, and raises a problem while that account stays nearly full.</summary>
internal sealed class HeapWatch : IDuty
{
    /// <summary>How long the memory must be nearly full, or no longer so, before the problem changes. Bursts are normal.</summary>
    public static readonly TimeSpan SettleTime = TimeSpan.FromSeconds(5);

    private const string MoreMemory = "give the process more memory (its container's limit, or DOTNET_GCHeapHardLimit)";

    private readonly DutyContext _context;
    private readonly Replica _node;
    private readonly ActorLifetime _lifetime;
    private TimeSpan? _differsSince;
    private bool _isRaised;

    /// <summary>When the node ends, even by a failure, it leaves the account and <paramref name="pending"/> is returned.</summary>
    public HeapWatch(DutyContext context, ActorLifetime lifetime, MemoryBudget pending)
    {
        (_context, _node, _lifetime) = (context, context.Node, lifetime);
        if (_node.Memory.Account is not { } account) return;
        lifetime.Completion.ContinueWith(
            _ =>
            {
                account.Remove(this);
                pending.ReturnAll();
            },
            TaskScheduler.Default);
    }

    public void Tick()
    {
        var values = _node.View.Values;
        values?.Cache.FitTo(_context.State.StoreBytes);
        if (_node.Memory.Account is not { } account) return;
        var heldBytes = _context.State.MemoryBytes + (values is null ? 0 : values.Cache.UsedBytes + values.UpkeepMemoryBytes)
            + Math.Min(_node.View.LogSizeBytes, _node.LogMemoryBytes) + _context.State.View.Index.Older.Found.MaxBytes
            + _node.Store.Index.DeferredBytes;
        var (nodes, othersBytes) = account.Report(this, heldBytes);

        // The node can fail on another thread during this tick.
        if (_lifetime.HasEnded) account.Remove(this);
        if (_node.Options.Log.QuotaBytes is null)
            _node.Store.Limits.QuotaBytes = ShareQuota(_node.Options.Log.GetQuotaBytes(_node.Options.Storage), nodes, othersBytes);
        Update(FindProblem(account));
    }

    /// <summary>The default quota is for the whole process. Each node keeps half of an equal part, whatever the others hold.</summary>
    public static long ShareQuota(long quotaBytes, int nodes, long othersBytes) =>
        Math.Max(quotaBytes - othersBytes, quotaBytes / (2 * nodes));

    /// <summary>Large reservations are refused at three quarters of a budget.</summary>
    private static bool IsNearlyFull(MemoryBudget budget) => budget.TakenBytes >= budget.LimitBytes / 3 * 2;

    private NodeProblem? FindProblem(HeapAccount account)
    {
        if (account.UsedBytes >= account.LimitBytes / 10 * 9)
            return Describe(
                "stores and clients", account.UsedBytes, account.LimitBytes, $"Delete keys, lower storage.quota, or {MoreMemory}.");
        if (IsNearlyFull(account.Connections))
            return Describe(
                "connections", account.Connections.TakenBytes, account.Connections.LimitBytes,
                $"Let clients share connections, or {MoreMemory}.");
        var clients = IsNearlyFull(account.Clients) ? account.Clients : _node.Memory;
        return IsNearlyFull(clients)
            ? Describe(
                "requests and responses", clients.TakenBytes, clients.LimitBytes,
                $"Read fewer keys at a time, raise limits.client-memory, or {MoreMemory}.")
            : null;
    }

    private NodeProblem Describe(string users, long usedBytes, long limitBytes, string remedy) => new(
        ProblemKind.MemoryNearlyFull,
        $"The memory of {_node.Name} is nearly full: {users} use {usedBytes >> 20} of {limitBytes >> 20} MiB.", remedy);

    private void Update(NodeProblem? problem)
    {
        _differsSince = problem is not null == _isRaised ? null : _differsSince ?? _context.Now;
        if (_context.Now - _differsSince >= SettleTime)
        {
            (_isRaised, _differsSince) = (!_isRaised, null);
            if (!_isRaised) _node.View.Problems.Clear(ProblemKind.MemoryNearlyFull);
        }

        if (_isRaised && problem is not null) _node.View.Problems.Set(problem);
    }
}
