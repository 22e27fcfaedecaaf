using ActorQuorum.Core;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Models;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Clients;

/// <summary>
/// The key-value workload of a <see cref="SimulationRun"/>. It sends gets, puts, deletes and compare-and-sets for random keys to random
/// nodes, one at a time, and records them in the history that is later checked for linearizability.
/// </summary>
internal sealed class SimulatedClient(
    SimulatedCluster cluster, SplitMix64 random, int number, TimeSpan meanPause, List<Operation<KeyValueInput, KeyValueOutput>> history)
    : SimulatedAgent(cluster.Simulation)
{
    private const int KeyCount = 5;
    private const int MaxPaddedLength = 80;
    private const double TimeoutSeconds = 3;
    private const double ShortTimeoutSeconds = 0.3;

    /// <summary>The value last read from each key, which the next compare-and-set expects.</summary>
    private readonly string?[] _lastSeen = new string?[KeyCount];
    private int _valueCount;

    /// <summary>
    /// A node that has left the cluster to run standalone (solo mode) and receives all requests, or null to use all nodes of the cluster.
    /// </summary>
    public SimulatedNode? SoloNode { get; init; }

    /// <summary>A prefix that distinguishes this client's keys and values from those written to another cluster.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>Whether values have random lengths, so that some stay in memory and others fill files.</summary>
    public bool PadsValues { get; init; }

    public bool IsBusy { get; private set; }

    /// <summary>Schedules the next request after a random pause.</summary>
    public void Start() => After(random.Below(meanPause * 2), SendNextRequest);

    private void SendNextRequest()
    {
        var node = SoloNode ?? ChooseNode();
        if (!node.IsRunning)
        {
            Start();
            return;
        }

        var key = (int)random.Below(KeyCount);
        var input = CreateRandomInput($"{Prefix}k{key}", _lastSeen[key]);
        var calledAt = cluster.Now;
        IsBusy = true;
        var request = Send(node, input);
        request.Completed = () => Complete(node, request, input, key, calledAt);
        if (request.IsEnded) request.Completed();
    }

    /// <summary>
    /// Chooses a node. Half of the time, this prefers a node that considers itself the leader, because that node may have been
    /// deposed without knowing it.
    /// </summary>
    private SimulatedNode ChooseNode()
    {
        var randomIndex = (int)random.Below(cluster.Nodes.Count);
        if (random.OneIn(2)) return cluster.Nodes[randomIndex];
        return cluster.Nodes.Skip(randomIndex).Concat(cluster.Nodes).FirstOrDefault(node => node.IsRunning && node.Role == Role.Leader)
            ?? cluster.Nodes[randomIndex];
    }

    private KeyValueInput CreateRandomInput(string key, string? lastSeen) => random.Below(4) switch
    {
        0 => KeyValueInput.Get(key),
        1 => KeyValueInput.Put(key, NextValue()),
        2 => KeyValueInput.Delete(key),
        _ => KeyValueInput.CompareAndSet(key, lastSeen, NextValue()),
    };

    private string NextValue() => $"{Prefix}{number}.{++_valueCount}".PadRight(PadsValues ? (int)random.Below(MaxPaddedLength) : 0, '-');

    private SimulatedRequest Send(SimulatedNode node, KeyValueInput input) => input.Kind switch
    {
        KeyValueOperation.Get => cluster.Get(node, input.Key, timeoutSeconds: random.OneIn(2) ? TimeoutSeconds : ShortTimeoutSeconds),
        KeyValueOperation.Put => cluster.Put(node, input.Key, input.Value!, TimeoutSeconds),
        KeyValueOperation.Delete => cluster.Delete(node, input.Key, TimeoutSeconds),
        _ => cluster.CompareAndSet(node, input.Key, input.Expected, input.Value!, TimeoutSeconds),
    };

    /// <summary>
    /// Records an operation in the history. An operation that definitely had no effect is omitted. An operation whose outcome is
    /// unknown is recorded without a return time.
    /// </summary>
    private void Complete(SimulatedNode node, SimulatedRequest request, KeyValueInput input, int key, TimeSpan calledAt)
    {
        IsBusy = false;
        if (request.Result is { IsSuccess: true } result)
        {
            var output = ToOutput(input, result);
            if (input.Kind == KeyValueOperation.Get) _lastSeen[key] = output.Value;
            history.Add(new(number, input, output, calledAt.Ticks, cluster.Now.Ticks));
            CountResponse(node);
        }
        else if (request.Error == QuorumError.OutcomeUnknown && input.Kind != KeyValueOperation.Get)
        {
            history.Add(new(number, input, calledAt.Ticks));
            cluster.Coverage.Unknown++;
        }
        else if (request.Error == QuorumError.UpgradeNeeded)
        {
            cluster.Coverage.UpgradesNeeded++;
        }

        Start();
    }

    private void CountResponse(SimulatedNode node)
    {
        if (SoloNode is not null)
        {
            cluster.Coverage.AnsweredAlone++;
            return;
        }

        cluster.Coverage.Answered++;
        if (node.Identity.IsJoining) cluster.Coverage.AnsweredByNewcomers++;
    }

    private static KeyValueOutput ToOutput(KeyValueInput input, CommandResult result) => input.Kind switch
    {
        KeyValueOperation.Get => KeyValueOutput.Got(StringCommands.ReadValue(result)),
        KeyValueOperation.Put => KeyValueOutput.Done,
        KeyValueOperation.Delete => new(StringCommands.HasDeleted(result)),
        _ => new(StringCommands.HasSucceeded(result)),
    };
}
