using ActorQuorum.TestKit.Invariants;
using ActorQuorum.TestKit.Processes;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// Simulator invariant: a lock, a lease or a singleton has at most one holder, and each holder has a higher fencing token than all earlier
/// holders. A holder that an operator evicts by force may overlap with its successors, but their tokens must still be higher.
/// </summary>
internal sealed class LocksAreExclusive(Simulation simulation, CoverageCounts coverage)
{
    private readonly Dictionary<string, History> _histories = [];
    private readonly HashSet<long> _revocableLeases = [];
    private readonly HashSet<ByteString> _deletableKeys = [];

    public HolderCounts GetCounts(string name) => GetHistory(name).Counts;

    /// <summary>Records that an operator's request may revoke a lease at any time from now on.</summary>
    public void AllowRevoke(long lease) => _revocableLeases.Add(lease);

    /// <summary>Records that an operator's request may delete a key at any time from now on.</summary>
    public void AllowDelete(ByteString key) => _deletableKeys.Add(key);

    /// <summary>Records that an operator's request has deleted a key.</summary>
    public void RecordDeleted(string name, ByteString key) => GetHistory(name).DeletedKeys.Add(key);

    public bool IsDeleted(LockTenure holder) => holder.Lock is { } held && GetHistory(holder.Name).DeletedKeys.Contains(held.Key);

    /// <summary>Whether a running holder has not yet noticed that its lock key was deleted.</summary>
    public bool HasDeletedHolder(string name) =>
        GetHistory(name).Holders.Exists(holder => IsDeleted(holder) && !holder.Program.Process.IsStopped);

    public void Begin(LockTenure holder)
    {
        simulation.Trace.Add(TraceKind.Client, $"{holder} holds {holder.Name}");
        var history = GetHistory(holder.Name);
        history.Holders.RemoveAll(other => other.Program.Process.IsStopped);
        history.Holders.Add(holder);
        history.Counts.Taken++;
        coverage.LocksTaken++;
        if (history.Latest is { } latest)
        {
            // A lower token is allowed for a holder that may have been evicted, because the response that grants it the lock can arrive
            // after its successor has acquired the lock.
            if (holder.Token < latest.Token && MayBeEvicted(holder)) return;

            // An equal token is allowed when a singleton restarts on the same node (its process's Host) within one Raft term.
            var isRestart = holder.Program.Process.Host is { } node && node == latest.Program.Process.Host && holder.Token == latest.Token;
            if (holder.Token <= latest.Token && !isRestart)
                throw new GuaranteeViolationException("TokensOnlyRise", $"{holder} holds {holder.Name} after {latest}");
            if (holder.Program != latest.Program) history.Counts.Changed++;
            if (latest.Program.IsPaused && history.Holders.Contains(latest)) history.Counts.ReplacedWhilePaused++;
        }

        history.Latest = holder;
        RecordWork(holder);
    }

    /// <summary>Checks mutual exclusion at a moment when a holder does work that relies on being the only holder.</summary>
    public void RecordWork(LockTenure holder)
    {
        var history = GetHistory(holder.Name);
        history.Counts.WorkSteps++;
        if (history.Latest != holder && !MayBeEvicted(holder))
            throw new GuaranteeViolationException("AtMostOneHolder", $"{holder} uses {holder.Name} after {history.Latest} has begun");
        foreach (var other in history.Holders)
        {
            if (other.Token < holder.Token && !MayBeEvicted(other) && other.CanRelyOnLock())
                throw new GuaranteeViolationException("AtMostOneHolder", $"{holder} uses {holder.Name}, but {other} still holds it");
        }
    }

    public void End(LockTenure holder, bool isLost)
    {
        simulation.Trace.Add(TraceKind.Client, $"{holder} {(isLost ? "has lost" : "releases")} {holder.Name}");
        var history = GetHistory(holder.Name);
        history.Holders.Remove(holder);
        if (isLost) history.Counts.Lost++;
        if (isLost && IsDeleted(holder)) history.Counts.Evicted++;
        if (holder.Program.Process.PausedUntil != holder.PausedUntil) history.Counts.Paused++;
    }

    private bool MayBeEvicted(LockTenure holder) =>
        holder.Lock is { } held && (_revocableLeases.Contains(held.LeaseId) || _deletableKeys.Contains(held.Key));

    private History GetHistory(string name) => _histories.TryGetValue(name, out var history) ? history : _histories[name] = new();

    private sealed class History
    {
        /// <summary>The holders that have not ended.</summary>
        public List<LockTenure> Holders { get; } = [];

        /// <summary>The holder with the highest token.</summary>
        public LockTenure? Latest { get; set; }

        public HashSet<ByteString> DeletedKeys { get; } = [];

        public HolderCounts Counts { get; } = new();
    }
}
