namespace ActorQuorum.Core.Raft.Copies;

/// <summary>A leader's record of a follower that runs on a copied data directory (see <see cref="OwnDirectory"/>).</summary>
/// <param name="Id">The ID of the follower's start on the copy.</param>
/// <param name="Index">
/// The first entry that the leader appended after it had heard from that start. The follower counts for quorums once it has this entry and
/// the entry is committed.
/// </param>
/// <param name="HasVoted">
/// Whether that start has voted for the leader. Only then can it help to commit as one of all voters, because the leader decided at its
/// election whether the copies among its supporters require it to skip revisions.
/// </param>
internal sealed record FollowerCopy(ulong Id, long Index, bool HasVoted);
