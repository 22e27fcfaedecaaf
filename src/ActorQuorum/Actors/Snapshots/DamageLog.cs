using System.Text;
using ActorQuorum.Durability.Values;
using ActorQuorum.NodeState;
using ActorQuorum.Platform;
using ActorQuorum.Remoting;
using ActorQuorum.StateMachine.History;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Snapshots;

/// <summary>Tells the operator about damaged values. Each kind of line appears at most once in ten seconds.</summary>
internal sealed class DamageLog(NodeContext context, NodeSetup node, ValueStore values)
{
    private const int MaxKeyBytes = 200;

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
        var advice = isBlocking
            ? "The next write needs it. If the node applies no more writes, start a member that has the value, "
                + "or compact through a member that is further ahead, or restore a backup."
            : "Reads of it fail. Start a member that has it, overwrite or delete the key and compact, or restore a backup.";
        if (!_throttle.Allows(advice)) return;
        node.StorageLogger.LogError(
            "No member has supplied the damaged value of key {Key}, revision {Revision}, to {Node}. {Advice}",
            Describe(version), version.ModRevision, node.Name, advice);
    }

    private static string Describe(KeyVersion version) =>
        PeerGate.Sanitize(Encoding.UTF8.GetString(version.Key, 0, Math.Min(version.Key.Length, MaxKeyBytes)));
}
