using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A simulator workload that tests idempotency keys. It sends each write several times with the same idempotency key to random nodes,
/// regardless of earlier responses, and some attempts misuse the key for a different value. As long as the cluster must remember the key,
/// all successful attempts must have the same value and the same revision.
/// </summary>
internal sealed class IdempotencyKeyWorkload(SimulatedCluster cluster, SplitMix64 random) : SimulatedAgent(cluster.Simulation), IWorkload
{
    private const string Guarantee = "KeyedWritesHappenOnce";

    /// <summary>No other client or watcher uses this key of the store.</summary>
    private const string StoreKey = "idempotent";
    private const int Attempts = 4;
    private const int DelayDoublings = 14;

    /// <summary>The fraction of an idempotency key's lifetime during which it is certainly remembered, allowing for clock drift.</summary>
    private const double GuaranteedLifetimeFraction = 0.9;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(500);

    private int _writes;
    private int _pending;

    public void Start() => After(random.Below(s_maxPause), () =>
    {
        var write = new Write($"write {++_writes}", cluster.Now);
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            var delay = random.PickDelay(DelayDoublings);
            cluster.Simulation.After(delay, () => Send(write));
        }

        Start();
    });

    public void Finish(double withinSeconds)
    {
        IsStopped = true;
        cluster.RunUntil(() => _pending == 0, "every write with a key has ended", withinSeconds);
    }

    private void Send(Write write)
    {
        var node = random.Pick(cluster.Nodes);
        if (IsStopped || !node.IsRunning) return;
        var value = random.OneIn(Attempts) ? "other" : "usual";
        var command = WriteEnvelope.AddKey(StringCommands.Put(StoreKey, value).Span, Encoding.UTF8.GetBytes(write.Key));
        var knownUntil = write.BeganAt + (node.Limits.IdempotencyKeyTime * GuaranteedLifetimeFraction);

        // For a write, Serializable only turns off the simulator's check that the response has a current revision. A retry would fail that
        // check, because it receives the response of the first attempt.
        var request = cluster.Send(node, RequestKind.Command, Consistency.Serializable, command);
        _pending++;
        request.Completed = () =>
        {
            _pending--;
            if (request.Result is { } result && cluster.Now < knownUntil) Check(write, value, result, node);
        };
    }

    private void Check(Write write, string value, CommandResult result, SimulatedNode node)
    {
        var isRejected = result.Error == Rejection.IdempotencyKeyReused.Error;
        if (!result.IsSuccess && !isRejected) return;
        if (isRejected) write.Rejected.Add(value);
        else if (write.First is null) write.First = (value, result.Revision);
        else cluster.ClientCoverage.DeduplicatedWrites++;
        if (write.First is not { } first) return;

        // The value that succeeded first must never be rejected, and every other success must report that value and its revision.
        if (write.Rejected.Contains(first.Value) || (result.IsSuccess && (value, result.Revision) != first))
        {
            throw new GuaranteeViolationException(Guarantee, FormattableString.Invariant(
                $"'{write.Key}' has put {first}, but {node.Name} answers its attempt with {(value, result.Revision)} {result.Error}"));
        }
    }

    private sealed record Write(string Key, TimeSpan BeganAt)
    {
        public (string Value, long Revision)? First { get; set; }

        /// <summary>The values that were rejected because the idempotency key belongs to a different request.</summary>
        public HashSet<string> Rejected { get; } = [];
    }
}
