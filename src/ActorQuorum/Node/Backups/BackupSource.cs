using ActorQuorum.Platform.Files;
using ActorQuorum.Replicas;

namespace ActorQuorum.Node.Backups;

/// <summary>The member that automatic backups are taken from. It changes when the node restarts within its process.</summary>
/// <param name="Replica">The member's state.</param>
/// <param name="DataDisk">The free space on the disk of its data directory, which the backups may share.</param>
/// <param name="Problems">Where failed backups are reported.</param>
internal sealed record BackupSource(ReplicaView Replica, DiskSpaceAccount? DataDisk, ProblemRegistry Problems);
