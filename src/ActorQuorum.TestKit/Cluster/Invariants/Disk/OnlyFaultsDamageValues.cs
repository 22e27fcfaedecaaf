using ActorQuorum.Durability.Values;
using ActorQuorum.TestKit.Invariants;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: a node detects corrupt values only if an injected fault has corrupted its files. Without this check, automatic
/// repair from other members would hide a bug that loses values in a crash.
/// </summary>
internal sealed class OnlyFaultsDamageValues(ValueCounts coverage) : ClusterInvariant
{
    private readonly Dictionary<int, (long Healed, bool LacksRoom)> _before = [];

    public void Check(SimulatedNode node)
    {
        if (node.Values.Store is not { } store) return;
        var ((found, healed), before) = (store.Damaged.Totals, _before.GetValueOrDefault(node.Number));
        if (found > 0 && !node.Values.WasDamaged) Require(false, $"{node.Name} has found a damaged value, but no fault has damaged one");
        if (node.Actors!.Replica.IsIndexDamaged && !node.Values.WasDamaged) Require(false, $"{node.Name} has a damaged index file");
        if (before == (healed, store.New.LacksRoom)) return;
        coverage.Healed += healed - before.Healed;
        if (store.New.LacksRoom && !before.LacksRoom) coverage.FullDisks++;
        _before[node.Number] = (healed, store.New.LacksRoom);
    }

    public override void Crashed(SimulatedNode node)
    {
        _before.Remove(node.Number);
        if (node.Failure?.Message.Contains(ValueFiles.Suffix, StringComparison.Ordinal) == true) coverage.FailedFlushes++;
    }
}
