using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Remoting;

/// <summary>Why a message from another node was rejected. The names appear in log messages.</summary>
internal enum PeerRejectionKind
{
    /// <summary>The message cannot be parsed or fails validation.</summary>
    Malformed,

    /// <summary>The sender uses a version of the protocol that this node does not read.</summary>
    ProtocolVersion,

    /// <summary>The sender does not support the cluster's feature level, or is older than the previous release.</summary>
    FeatureLevel,

    /// <summary>The sender belongs to another cluster.</summary>
    Cluster,

    /// <summary>The message is for another member.</summary>
    WrongReceiver,

    /// <summary>The sender claims to be this node.</summary>
    SameMember,

    /// <summary>The sender is not a known member.</summary>
    NotAMember,

    /// <summary>The sender is unknown and did not include its address. A later message will include it.</summary>
    NoContact,

    /// <summary>The limit on unknown peers has been reached.</summary>
    Full,
}

/// <summary>Why a peer's message was rejected, with an explanation for the log.</summary>
internal sealed record PeerRejection(PeerRejectionKind Reason, string Text);

/// <summary>
/// Validates the header of each message from another node: its cluster, sender, receiver, protocol version and feature level.
/// <see cref="RemotePeers"/> rejects the messages that fail, and logs the explanation for the operator.
/// </summary>
internal static class PeerMessageValidator
{
    private const string RejoinAdvice = "stop it, clear its data directory with `aq reset`, and start it with --join";

    private const int MaxLoggedCharacters = 500;

    /// <summary>Returns the first reason to reject a message, or null to accept it.</summary>
    public static PeerRejection? Validate(PeerOptions self, in MessageHeader header, bool isKnown) =>
        ValidateIdentity(self, header) ?? ValidateRelease(self, header) ?? (isKnown ? null : ValidateUnknown(self, header));

    /// <summary>Checks that the sender is another node of this cluster, and that the message is for this node.</summary>
    public static PeerRejection? ValidateIdentity(PeerOptions self, in MessageHeader header)
    {
        if (header.ClusterId != self.ClusterId)
        {
            return new(PeerRejectionKind.Cluster,
                $"{NameOf(self)} belongs to cluster {self.ClusterId:x}, but {NameOf(header)} belongs to cluster {header.ClusterId:x}. "
                + "Compare cluster.id, the members' names and addresses, and the data directories. "
                + "A member that was added, or whose cluster was restored, needs cluster.join or --join when its directory is empty "
                + "(`aq etcd`: with --initial-cluster-state existing).");
        }

        if (header.To != self.Self)
        {
            return new(PeerRejectionKind.WrongReceiver,
                $"{NameOf(self)} (member {self.Self}) is listening here, not member {header.To}. Compare the members' peer addresses. "
                + $"If {NameOf(self)} was removed and added again, it has a new ID: {RejoinAdvice}.");
        }

        if (header.From == self.Self)
        {
            return new(PeerRejectionKind.SameMember,
                $"the sender claims to be {NameOf(self)} (member {self.Self}), which is the receiving node. "
                + "Two nodes may have the same name: compare node.name.");
        }

        if (header.Incarnation == 0)
        {
            return new(PeerRejectionKind.Malformed, $"a message from {NameOf(header)} has no incarnation.");
        }

        return null;
    }

    /// <summary>Checks that the releases of the two nodes can work together at the cluster's current feature level.</summary>
    public static PeerRejection? ValidateRelease(PeerOptions self, in MessageHeader header)
    {
        if (header.ProtocolVersion is < PeerProtocol.Oldest or > PeerProtocol.Newest)
        {
            return new(PeerRejectionKind.ProtocolVersion,
                $"{NameOf(self)} uses version {PeerProtocol.Newest} of the peer protocol, "
                + $"but {NameOf(header)} uses version {header.ProtocolVersion}. "
                + $"Upgrade {(header.ProtocolVersion > PeerProtocol.Newest ? NameOf(self) : "that node")}.");
        }

        if (header.SupportedLevel < self.PreviousLevel)
        {
            return new(PeerRejectionKind.FeatureLevel,
                $"{NameOf(header)} runs a release that is too old to run beside {NameOf(self)}: it supports only feature level "
                + $"{header.SupportedLevel}, and needs {self.PreviousLevel}. Stop all members, and start them all with the newer "
                + "release (docs/operate/upgrade.md).");
        }

        return self.GetClusterLevel() is var level && header.SupportedLevel < level
            ? new(PeerRejectionKind.FeatureLevel,
                $"the cluster is at feature level {level}, but {NameOf(header)} supports only level {header.SupportedLevel}. "
                + "Upgrade that node.")
            : null;
    }

    /// <summary>Truncates and sanitizes text from another node so that it is safe to log.</summary>
    public static string Sanitize(string text)
    {
        var truncated = text.Length > MaxLoggedCharacters ? text[..MaxLoggedCharacters] + "…" : text;
        return string.Concat(truncated.EnumerateRunes().Select(rune => PeerContact.IsUnsafeInLog(rune) ? "?" : rune.ToString()));
    }

    /// <summary>Returns the sender's name and address if the message contains them, otherwise its id.</summary>
    public static string NameOf(in MessageHeader header) =>
        header.Contact is { Name.Length: > 0 } contact
            ? Sanitize($"{contact.Name} at {contact.Host}:{contact.Port}")
            : $"member {header.From}";

    private static PeerRejection? ValidateUnknown(PeerOptions self, in MessageHeader header)
    {
        if (header.From.IsNone || self.AcceptsUnknownPeers?.Invoke() != true)
        {
            return new(PeerRejectionKind.NotAMember,
                $"{NameOf(header)} (member {header.From}) is not a known member of the cluster of {NameOf(self)}. It was removed, "
                + $"or not added yet. Otherwise, compare cluster.members. If it was added again under a new ID, {RejoinAdvice}.");
        }

        if (header.Contact is not { } contact)
        {
            return new(PeerRejectionKind.NoContact, $"{NameOf(header)} does not report its address.");
        }

        var error = self.IsBroadcastElection
            ? PeerContact.Validate(new VotingMember(header.From, contact.Name, contact.Host, contact.Port, contact.BirthMs))
            : null;
        if (error is null && !(HostAndPort.IsHost(contact.Host) && contact.Port is > 0 and <= ushort.MaxValue))
        {
            error = "its address is invalid";
        }

        return error is null ? null : new(PeerRejectionKind.Malformed, $"cannot reply to {NameOf(header)}: {error}.");
    }

    private static string NameOf(PeerOptions self) => self.Contact.Name;
}
