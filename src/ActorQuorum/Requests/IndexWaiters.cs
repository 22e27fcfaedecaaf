using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.StateMachine.Leases;

namespace ActorQuorum.Requests;

/// <summary>How a request's wait for a log index ended.</summary>
internal enum WaitOutcome
{
    /// <summary>The index is applied. For a command, the applied entry was that command's.</summary>
    Applied,

    /// <summary>
    /// The attempt can never take effect: another entry has its index (Raft §5.3), or the writes of its processor (a user's command
    /// handler) were dropped.
    /// </summary>
    Replaced,

    /// <summary>A snapshot covers the command's index, so this node cannot tell whether the command took effect.</summary>
    Unknown,
}

/// <summary>The completed wait of one request. Only an applied command has a result.</summary>
internal readonly record struct CompletedWait(long RequestId, WaitOutcome Outcome, long Index, CommandResult? Result = null);

/// <summary>
/// The result of a put that this follower forwarded and has now applied from the log, so that the leader need not send a reply.
/// <paramref name="Number"/> is the put's sequence number in the node's write session.
/// </summary>
/// <remarks>
/// Only puts complete this way. Other commands wait for the leader's result, because they may read a value that is corrupt on the leader,
/// and are rejected if an operator then discards that value.
/// </remarks>
internal readonly record struct OwnWrite(long Number, CommandResult Result);

/// <summary>The StorageActor has applied entries or installed a snapshot, and has published the new state.</summary>
/// <param name="Leases">The leases that were granted or removed, or null. Handle them before the waits.</param>
/// <param name="Waits">The waits that have completed.</param>
/// <param name="IsPaused">
/// Whether more entries are waiting. They are applied once these results are sent, so that results do not pile up.
/// </param>
internal sealed record StateApplied(LeaseChanges? Leases, ImmutableArray<CompletedWait> Waits, bool IsPaused = false)
{
    public ImmutableArray<OwnWrite> OwnWrites { get; init; } = [];

    /// <summary>Whether a snapshot was installed, so that the results of some entries are unknown.</summary>
    public bool HasSkippedEntries { get; init; }
}

/// <summary>
/// Tracks, for the StorageActor, which requests are waiting for which log index to be applied: commands that wait for their own entry, and
/// linearizable reads that wait for their read index. As entries are applied, it collects the completed waits for the NodeActor.
/// </summary>
internal sealed class IndexWaiters
{
    /// <summary>
    /// The limit on waiting client reads. It is reached only on a node that stopped applying long ago, where further reads would time out
    /// anyway. Commands need no limit, because the size of the uncommitted log bounds them.
    /// </summary>
    private const int MaxReads = 1 << 20;

    private readonly PriorityQueue<Accepted, long> _commands = new();

    /// <summary>For each waiting processor command, its position among the commands that share its log entry.</summary>
    private readonly Dictionary<Accepted, int> _outcomePositions = [];
    private readonly PriorityQueue<long, long> _reads = new();
    private readonly ImmutableArray<CompletedWait>.Builder _completed = ImmutableArray.CreateBuilder<CompletedWait>();

    public int ReadCount => _reads.Count;

    /// <summary>Adds a command that this node has appended to its log as the leader.</summary>
    public void AddCommand(Accepted accepted) => _commands.Enqueue(accepted, accepted.Index);

    /// <summary>Adds processor commands whose outcomes (the writes of their handlers) share one log entry.</summary>
    public void AddOutcomes(long index, long term, long[] requestIds)
    {
        for (var position = 0; position < requestIds.Length; position++)
        {
            var accepted = new Accepted(requestIds[position], index, term);

            // If a request and its retry are in the same entry, keep the position of the first attempt.
            if (_outcomePositions.TryAdd(accepted, position)) AddCommand(accepted);
        }
    }

    /// <summary>
    /// Adds a request that needs the state at an index or later. Background tasks have negative IDs, and are exempt from the limit.
    /// </summary>
    public void AddRead(long requestId, long index)
    {
        if (_reads.Count < MaxReads || requestId < 0) _reads.Enqueue(requestId, index);
    }

    /// <summary>Whether a command waits for the next entry to apply.</summary>
    public bool IsAwaited(long index) => _commands.TryPeek(out _, out var first) && first == index;

    /// <summary>Whether this node has appended the next entry to apply, as the leader.</summary>
    public bool IsOwn(Entry next) => _commands.TryPeek(out var first, out _) && (first.Index, first.Term) == (next.Index, next.Term);

    /// <summary>Completes the commands that wait for an entry that has just been applied.</summary>
    /// <param name="applied">The entry.</param>
    /// <param name="result">Its result.</param>
    /// <param name="outcomes">The result of each processor command, if the entry holds their outcomes.</param>
    public void CompleteCommands(Entry applied, CommandResult? result, ReadOnlySpan<CommandResult?> outcomes = default)
    {
        while (IsAwaited(applied.Index))
        {
            var (id, index, term) = Take(out var position);
            var wait = term == applied.Term
                ? new CompletedWait(id, WaitOutcome.Applied, index, result)
                : new(id, WaitOutcome.Replaced, index);

            // A processor command has its own result within the entry. Null means that its writes were dropped.
            if (position is { } at && wait.Outcome == WaitOutcome.Applied)
                wait = new(id, outcomes[at] is null ? WaitOutcome.Replaced : WaitOutcome.Applied, index, outcomes[at]);
            _completed.Add(wait);
        }
    }

    /// <summary>
    /// Returns the waits that have completed since the last call. A command that still waits for an applied index was skipped by a
    /// snapshot, so its outcome is unknown.
    /// </summary>
    public ImmutableArray<CompletedWait> TakeCompleted(long appliedIndex)
    {
        while (_commands.TryPeek(out _, out var index) && index <= appliedIndex)
            _completed.Add(new(Take(out _).RequestId, WaitOutcome.Unknown, index));
        while (_reads.TryPeek(out _, out var index) && index <= appliedIndex)
            _completed.Add(new(_reads.Dequeue(), WaitOutcome.Applied, index));
        var completed = _completed.ToImmutable();
        _completed.Clear();
        return completed;
    }

    private Accepted Take(out int? outcomePosition)
    {
        var accepted = _commands.Dequeue();
        outcomePosition = _outcomePositions.Remove(accepted, out var position) ? position : null;
        return accepted;
    }
}
