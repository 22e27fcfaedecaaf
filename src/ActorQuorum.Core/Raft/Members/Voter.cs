namespace ActorQuorum.Core.Raft.Members;

/// <summary>A voting member, together with the data directory that holds its vote and log.</summary>
/// <param name="Id">The member's id.</param>
/// <param name="Incarnation">
/// The number that identifies the data directory. A member gets a higher number whenever its directory is wiped or replaced.
/// Zero means that the cluster has not recorded a directory for this member yet.
/// </param>
internal readonly record struct Voter(MemberId Id, ulong Incarnation);
