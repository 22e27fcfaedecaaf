using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using Microsoft.Extensions.Logging;
using CoreChange = ActorQuorum.Core.Voting.VotingRoleChange;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// Logs the events of a broadcast election, each with this node's name. A formation is a group of nodes with one master, and a node is
/// "dispatched" when it leaves gracefully. Rejections of other nodes are rate limited, because a rejected node keeps retrying. The lines
/// are listed in docs/reference/broadcast-election.md.
/// </summary>
internal sealed class VotingLogger(ILogger logger, string self, LogThrottle throttle)
{
    public void Write(CoreChange change)
    {
        if (change.From == change.To)
            logger.LogDebug("{Node} stays {Role}, epoch {Epoch} ({Reason})", self, change.To, change.Epoch.ToString(), change.Cause);
        else
            logger.LogInformation(
                "{Node} {From} → {To} epoch {Epoch} ({Reason})", self, change.From, change.To, change.Epoch.ToString(), change.Cause);
    }

    public void Write(VotingEvent votingEvent)
    {
        switch (votingEvent)
        {
            case MasterSet(var master, var epoch):
                logger.LogInformation("{Node} set {Master} as new master, epoch {Epoch}", self, master.Name, epoch.ToString());
                break;
            case MemberAdded(var member, var connected):
                logger.LogInformation(
                    "{Node} added {Peer} ({Address}) to connected by handshake, {Connected} nodes connected now",
                    self, member.Name, GetAddress(member), connected);
                break;
            case MemberReturned(var member, var connected):
                logger.LogInformation(
                    "{Node} reconnected to {Peer} ({Address}), {Connected} nodes connected now",
                    self, member.Name, GetAddress(member), connected);
                break;
            case MemberLost lost:
                logger.LogWarning(
                    "{Node} lost connection from {Peer}: no message for {Silence:0} ms; {Live} live and {Lost} lost now",
                    self, lost.Member.Name, lost.Silence.TotalMilliseconds, lost.Live, lost.Lost);
                break;
            case MemberDispatched(var member):
                logger.LogInformation("{Node}: {Peer} left gracefully (dispatched)", self, member.Name);
                break;
            case RosterSettled(var members):
                logger.LogInformation("{Node} counts {Members} members, so a majority is {Majority}", self, members, (members / 2) + 1);
                break;
            case MemberLeft(var member, var formation):
                logger.LogInformation("{Node}: {Peer} has joined formation {Formation}", self, member.Name, formation.ToString());
                break;
            case MemberRefused rejected when !throttle.Allows(GetThrottleKey(rejected)):
                break;
            case MemberRefused { Why: RejectionReason.Full } rejected when rejected.Member.Name == self:
                logger.LogWarning("{Node} cannot join: {Reason}", self, GetReason(rejected));
                break;
            case MemberRefused rejected:
                logger.LogWarning(
                    "{Node} rejected {Peer} ({Address}): {Reason}",
                    self, rejected.Member.Name, GetAddress(rejected.Member), GetReason(rejected));
                break;
            case FormationJoined(var from, var to, var master):
                logger.LogInformation(
                    "{Node} joins formation {Formation}, whose master is {Master}{Left}", self, to.ToString(), master.Name,
                    from.IsNone ? "" : $", and leaves {from}");
                break;
            case MajorityAwaited(var cause):
                logger.LogWarning("{Node} is waiting for a majority and has no master: {Reason}", self, cause);
                break;
            default:
                throw new InvalidOperationException($"there is no log line for {votingEvent.GetType().Name}");
        }
    }

    public void Write(VotingStop stop)
    {
        if (stop.Reason == VotingStopReason.Dispatched)
            logger.LogInformation("{Node} has left the cluster", self);
        else
            // Some reasons begin with "It", which the node's name replaces.
            logger.LogError(
                "{Node} {Reason}",
                self, stop.Text.StartsWith("It ", StringComparison.Ordinal) ? stop.Text[3..] : $"is stopping: {stop.Text}");
    }

    /// <summary>Returns the key for rate limiting: name conflicts are limited per name, and other rejections per reason.</summary>
    private static string GetThrottleKey(MemberRefused rejected) =>
        rejected.Why == RejectionReason.NameTaken ? $"name {rejected.Member.Name}" : $"{rejected.Why}";

    private static string GetReason(MemberRefused rejected) => rejected.Holder is { } holder
        ? $"the live node at {GetAddress(holder)} has the same name"
        : "the cluster already has the maximum number of members";

    private static string GetAddress(VotingMember member) => PeerContact.GetAddress(member).Address;
}
