using System.Net;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Remoting.Wire;
using Google.Protobuf;

namespace ActorQuorum.Voting.Discovery;

/// <summary>The result of decoding and validating a discovery datagram.</summary>
internal enum AnnouncementVerdict
{
    /// <summary>The datagram is accepted: another node of this cluster has announced itself.</summary>
    Taken,

    /// <summary>This node received its own broadcast.</summary>
    Own,

    TooLarge,

    Malformed,

    /// <summary>The sender uses a version of the protocol that this node does not read.</summary>
    OtherVersion,

    OtherCluster,

    /// <summary>The sender advertises an address that works only on its own machine.</summary>
    Unreachable,
}

/// <summary>
/// Encodes and decodes the UDP datagrams with which the nodes of a broadcast election discover each other. Each contains one
/// <see cref="Announcement"/>, defined in peer.proto.
/// </summary>
internal static class AnnouncementCodec
{
    /// <summary>
    /// The maximum size of a datagram. It is large enough for the longest name and host, and fits into one Ethernet frame.
    /// </summary>
    public const int LimitBytes = 1400;

    public static byte[] Encode(ulong clusterId, VotingMember self) => new Announcement
    {
        ProtocolVersion = PeerProtocol.Newest,
        ClusterId = clusterId,
        Id = self.Id.Value,
        Name = self.Name,
        Host = self.Host,
        Port = (uint)self.Port,
        BirthMs = (ulong)self.BirthMs,
    }.ToByteArray();

    /// <summary>Sets <paramref name="member"/> to the sender only if the result is <see cref="AnnouncementVerdict.Taken"/>.</summary>
    public static AnnouncementVerdict Decode(
        ReadOnlySpan<byte> datagram, IPAddress source, ulong clusterId, MemberId self, out VotingMember? member)
    {
        member = null;
        if (datagram.Length > LimitBytes) return AnnouncementVerdict.TooLarge;
        Announcement announcement;
        try
        {
            announcement = Announcement.Parser.ParseFrom(datagram);
        }
        catch (InvalidProtocolBufferException)
        {
            return AnnouncementVerdict.Malformed;
        }

        // Every protocol version sets these two fields.
        if (announcement.ProtocolVersion == 0 || announcement.ClusterId == 0) return AnnouncementVerdict.Malformed;
        if (announcement.ClusterId != clusterId) return AnnouncementVerdict.OtherCluster;
        if (announcement.ProtocolVersion is < PeerProtocol.Oldest or > PeerProtocol.Newest) return AnnouncementVerdict.OtherVersion;
        if (announcement.Id == self.Value) return AnnouncementVerdict.Own;
        var sender = new VotingMember(
            new(announcement.Id), announcement.Name, announcement.Host, int.CreateSaturating(announcement.Port),
            long.CreateSaturating(announcement.BirthMs));
        if (PeerContact.Validate(sender) is not null) return AnnouncementVerdict.Malformed;
        if (!ReachableAddress.CanReach(sender.Host, source)) return AnnouncementVerdict.Unreachable;
        member = sender;
        return AnnouncementVerdict.Taken;
    }
}
