namespace ActorQuorum.Remoting.Sockets;

/// <summary>A caller whose certificate is not for a member's host has announced the members of its own cluster.</summary>
internal sealed record RejectedCaller(string Host, MembershipAnnouncement Announcement);
