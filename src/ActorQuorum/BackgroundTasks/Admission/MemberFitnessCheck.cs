using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;

namespace ActorQuorum.BackgroundTasks.Admission;

/// <summary>
/// Rejects commands that this member must not or could not complete, because its state has diverged or it is stuck on a full disk. The
/// error <see cref="QuorumError.NoLeader"/> makes a remote client fail over to another member.
/// </summary>
internal sealed class MemberFitnessCheck(ReplicaView replica, MemberHealthView health) : IAdmissionCheck
{
    /// <summary>
    /// Returns the rejection for a request on a diverged node, or null. The query for alarms is still served, because logins and membership
    /// changes send it. (The second byte of a payload is the request's kind.)
    /// </summary>
    public static Hold? FindDivergence(ReplicaView replica, Request request) =>
        replica.IsDivergent && request.Payload.Span is not [_, (byte)CommandKind.Alarm, ..]
            ? new(
                QuorumError.NoLeader, $"the state of {replica.Name} differs from that of other members; use another member", CanWait: false)
            : null;

    /// <summary>Checks only commands. A query is checked later, just before it reads the state.</summary>
    public Hold? Admit(Request request)
    {
        if (request.Kind != RequestKind.Command) return null;
        if (FindDivergence(replica, request) is { } rejection) return rejection;

        // Being drained is not enough for a rejection, because an application that embeds this node cannot fail over to another member.
        return !request.IsForwarded && health.ExplainWhyStuck() is { } reason ? new(QuorumError.NoLeader, reason, CanWait: false) : null;
    }
}
