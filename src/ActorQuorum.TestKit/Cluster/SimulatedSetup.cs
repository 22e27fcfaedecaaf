using ActorQuorum.Actors.Startup;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.Files;
using ActorQuorum.KeyValues;
using ActorQuorum.Remoting;
using ActorQuorum.TestKit.Network;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.TestKit.Cluster;

/// <summary>Creates the settings for the actors and the connections of one process of a simulated node.</summary>
internal sealed class SimulatedSetup(SimulatedNode node, NodeOptions options, NodeStorage storage, KeyValueStore store)
{
    public NodeSetup ForActors(SimulatedPeers peers, ulong seed, ILogger logger) => new()
    {
        ClusterId = storage.ClusterId,
        Self = node.Identity.Self,
        Members = node.Identity.Members,
        IsJoining = node.Identity.IsJoining,
        IsReset = storage.IsReset,
        Incarnation = storage.Incarnation,
        Seed = seed,
        Durable = storage.Durable,
        Log = node.RecordedLog!,
        Snapshots = storage.Snapshots,
        Snapshot = options.Snapshot,
        Compaction = options.Compaction,
        CheckInterval = options.Log.CheckInterval,
        Repair = () => node.RepairRequested?.Invoke(node),
        ReplaceDirectory = ReplaceDirectory,
        ReserveBytes = options.Log.ReserveBytes,
        MeasureDisk = () => DiskGauge.Classify(node.Disk.GetFreeBytes(options.DataDirectory), options.Log.ReserveBytes),
        QuotaBytes = store.QuotaBytes,
        Machine = store,
        Peers = peers,
        Election = options.Election,
        Limits = options.Limits,
        Logger = logger,
    };

    public PeerOptions ForPeers(ulong process) => new()
    {
        ClusterId = storage.ClusterId,
        Self = node.Id,
        Incarnation = storage.Incarnation,
        Process = process | 1,
        Contact = new(node.Name, node.Name, 1, 0),
        SupportedLevel = store.Commands.SupportedLevel,
        ClusterLevel = () => store.Level,
    };

    private void ReplaceDirectory(ulong knownIncarnation)
    {
        if (!node.HasForgottenEntries && node.Incarnation >= node.Machine.HighestIncarnation)
            throw new GuaranteeViolationException("OnlyDamageIsRepaired", $"{node.Name} gives up an intact data directory");
        node.Machine.KnownIncarnation = knownIncarnation;
        node.RepairRequested?.Invoke(node);
    }
}
