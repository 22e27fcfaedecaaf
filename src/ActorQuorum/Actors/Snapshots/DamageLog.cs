using ActorQuorum.Durability.Values;
using ActorQuorum.NodeState;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.History;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Tells the operator about damaged values. Each kind of line appears at most once in ten seconds.</summary>
internal sealed class DamageLog(NodeContext context, NodeSetup node, ValueStore values)
{
    private readonly LogThrottle _throttle = new(context.Time, TimeSpan.FromSeconds(10));

    public void Found(KeyVersion version)
    {
        if (!_throttle.Allows(nameof(Found))) return;
        node.StorageLogger.LogWarning(
            "{Node} has a damaged value in {Place}: key {Key}, revision {Revision}. It is asking the other members for it. Check the disk.",
            node.Name, values.Files.Describe(version.Reference!.Value.Location), Describe(version), version.ModRevision);
    }

    public void Healed()
    {
        if (values.Damaged.Count > 0 || !_throttle.Allows(nameof(Healed))) return;
        node.StorageLogger.LogInformation("{Node} has healed {Count} damaged values so far.", node.Name, values.Damaged.Totals.Healed);
    }

    public void Lost(KeyVersion version, bool isBlocking)
    {
        var effect = isBlocking
            ? "The next write needs it, so the node applies no more writes."
            : "Reads of it and backups fail.";
        if (!_throttle.Allows(effect)) return;
        node.StorageLogger.LogError(
            "No member has supplied the damaged value of key {Key}, revision {Revision}, to {Node}. {Effect} "
            + "Start any member that is down. Otherwise restore a backup, or give the value up: {Command} {Name}",
            Describe(version), version.ModRevision, node.Name, effect, LossReport.GetCommand(node), Describe(version));
    }

    private static string Describe(KeyVersion version) => LostKey.GetName(version.Key);
}
