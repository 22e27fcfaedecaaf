using System.Globalization;
using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Cluster.Invariants.Clients;
using ActorQuorum.TestKit.Processes;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// A simulator workload for <i>processors</i> (user command handlers that run on the leader). It increments a counter through a
/// <see cref="NondeterministicHandler"/>, while plain compare-and-sets compete for the same key. The counter must rise in steps of one, and
/// each acknowledged command must appear exactly once in the key's history, with the value and revision of its response.
/// </summary>
internal sealed class ProcessorWorkload(SimulatedCluster cluster, SplitMix64 random, CommittedChanges committed)
    : SimulatedAgent(cluster.Simulation), IWorkload
{
    private const string Guarantee = "CommandHasOneOutcome";
    private const int MaxCommands = 5;

    private static readonly TimeSpan s_maxPause = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan s_maxRivalDelay = TimeSpan.FromMilliseconds(3);

    /// <summary>The payload of a command is its position in this list.</summary>
    private readonly List<SimulatedRequest> _commands = [];

    private string? _lastSeen;

    public void Start() => After(random.Below(s_maxPause), () =>
    {
        var node = random.Pick(cluster.Nodes);
        if (node.IsRunning) SendBurst(node);
        Start();
    });

    public void Finish(double withinSeconds)
    {
        IsStopped = true;
        cluster.RunUntil(() => _commands.TrueForAll(command => command.IsEnded), "every processor command has ended", withinSeconds);
        var history = committed.All.Where(change => change.Key == NondeterministicHandler.Key).ToList();
        foreach (var (position, change) in history.Index())
            if (NondeterministicHandler.ReadCount(change.Value) != position + 1)
                throw new GuaranteeViolationException(Guarantee, $"the count goes from '{change.Previous}' to '{change.Value}'");

        var byCommand = history.ToLookup(change => change.Value!.Split(' ')[1]);
        foreach (var (number, command) in _commands.Index()) Check(number, command, [.. byCommand[$"{number}"]]);
    }

    private static void Check(int number, SimulatedRequest command, CommittedChange[] changes)
    {
        var response = ReadResponse(command);

        // A successful command must have made exactly one change, which matches its response. A command with an unknown outcome may have
        // made one change, and a command that failed must have made none.
        var isConsistent = response is not null ? changes is [var only] && only.Revision == command.Result!.Revision
            && only.Value == response
            : command.Error == QuorumError.OutcomeUnknown ? changes.Length <= 1
            : changes.Length == 0;
        if (isConsistent) return;
        throw new GuaranteeViolationException(
            Guarantee,
            $"the command {number} has written [{string.Join(", ", changes.AsEnumerable())}], "
            + $"but its answer is {response} {command.Result} {command.Error}");
    }

    private static string? ReadResponse(SimulatedRequest command) =>
        command.Result is { IsSuccess: true } result ? Encoding.UTF8.GetString(result.Payload.Span) : null;

    private void SendBurst(SimulatedNode node)
    {
        for (var remaining = 1 + random.Below(MaxCommands); remaining > 0; remaining--)
        {
            var command = cluster.Send(node, RequestKind.Command, Consistency.Linearizable, CreateCommand());
            command.Completed = () => _lastSeen = ReadResponse(command) ?? _lastSeen;
            _commands.Add(command);
        }

        var expected = _lastSeen;
        var next = $"{NondeterministicHandler.ReadCount(expected) + 1} rival";
        cluster.Simulation.After(
            random.Below(s_maxRivalDelay), () => cluster.CompareAndSet(node, NondeterministicHandler.Key, expected, next));
    }

    /// <summary>
    /// Creates a command. Some have an idempotency key. Others have an invalid write session (the client's numbering of its writes), so
    /// that the store rejects them after the handler has run.
    /// </summary>
    private ReadOnlyMemory<byte> CreateCommand()
    {
        var payload = Encoding.UTF8.GetBytes(_commands.Count.ToString(CultureInfo.InvariantCulture));
        var command = ProcessFields.Encode(NondeterministicHandler.Name, payload);
        return random.Below(8) switch
        {
            // Since is the log index at which the session claims to have started. The cluster has not reached it, which makes the session
            // invalid.
            0 => WriteEnvelope.AddNumber(command.Span, new(Session: 1, _commands.Count, Floor: 0, Since: int.MaxValue)),
            < 4 => WriteEnvelope.AddKey(command.Span, payload),
            _ => command,
        };
    }
}
