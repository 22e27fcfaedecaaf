using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.ReadScheduling;
using ActorQuorum.Proofs.Loads;
using ActorQuorum.TestKit.Cluster;
using Google.Protobuf;

namespace ActorQuorum.Proofs.Pressure;

/// <summary>
/// Checks in a <see cref="PressureRun"/> that small reads stay cheap under heavy load. It periodically reads the first three keys, which
/// must take few steps whatever the writers have stored or deleted, so that the read never queues behind long scans. Unless faults are
/// injected, a single-key read must also return promptly.
/// </summary>
/// <remarks>Reads take no virtual time, so their cost is measured in <see cref="ReadMeter"/> steps.</remarks>
internal sealed class LightClient(PressureContext context)
{
    private const string Guarantee = "LightClientsAreServed";
    private const int MaxSteps = 4 * ReadMeter.SharedSteps;

    private static readonly TimeSpan s_period = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan s_maxWait = TimeSpan.FromMilliseconds(500);

    private static readonly ReadOnlyMemory<byte> s_query = Command.Encode(
        CommandKind.Range,
        new RangeRequest { Key = ByteString.CopyFromUtf8(LoadKeys.Prefix), RangeEnd = ByteString.CopyFromUtf8("load0"), Limit = 3 });

    /// <summary>Whether the run has no adverse condition that could legitimately delay a read.</summary>
    private readonly bool _checksLatency = context.Shape.AdverseConditions.All(
        condition => condition is AdverseCondition.PastWatchers or AdverseCondition.SlowMerges);

    public void Start(int iteration = 0)
    {
        var node = context.Cluster.Nodes[iteration % context.Cluster.Nodes.Count];
        if (node.IsRunning) CheckSteps(node);
        if (_checksLatency) CheckLatency(node);
        context.After(s_period, () => Start(iteration + 1));
    }

    private void CheckSteps(SimulatedNode node)
    {
        try
        {
            using var meter = ReadMeter.Begin(MaxSteps, static steps => throw new LongReadException(steps));
            node.View.Query(s_query);
            context.Count(PressureEvent.LightRead);
        }
        catch (LongReadException)
        {
            context.Report(Guarantee, $"a range of three keys takes more than {MaxSteps} steps on {node.Name}");
        }
        catch (ValueUnavailableException) when (node.Values.WasCorrupted)
        {
            // Injected corruption may fail a read. Other checks verify that it is repaired.
        }
    }

    private void CheckLatency(SimulatedNode node)
    {
        var sentAt = context.Now;
        var read = context.Cluster.Get(node, "light");
        read.Completed = () =>
        {
            if (context.Now - sentAt > s_maxWait || read.Error is not null)
                context.Report(Guarantee, $"a get on {node.Name} has waited {(context.Now - sentAt).TotalSeconds:F1} s: {read.Message}");
        };
    }
}
