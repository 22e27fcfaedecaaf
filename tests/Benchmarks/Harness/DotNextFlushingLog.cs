using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>DotNext's write-ahead log, changed so that a follower flushes entries before it acknowledges them.</summary>
/// <remarks>
/// DotNext's leader waits for its own flush before it commits. A follower only starts its flush, and no option makes it wait.
/// </remarks>
internal sealed class DotNextFlushingLog(WriteAheadLog.Options options, IStateMachine stateMachine)
    : WriteAheadLog(options, stateMachine), IAuditTrail<IRaftLogEntry>
{
    // Only followers call this overload, so the leader still flushes and replicates in parallel.
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        await AppendAsync(entries, startIndex, skipCommitted, token);
        await FlushAsync(token);
    }
}
