using System.Collections.Immutable;

namespace ActorQuorum.Core.Raft.Members;

/// <summary>Validates a requested membership change and computes the configuration that the leader must append for it.</summary>
/// <param name="Next">The configuration to append; joint if the voters change (Raft §6). Null if the change is rejected.</param>
/// <param name="Refusal">Why the change is rejected.</param>
/// <param name="Text">The error message for the caller.</param>
internal readonly record struct MembershipPlan(Membership? Next, MembershipRejection Refusal, string Text)
{
    /// <summary>Plans a change to <paramref name="current"/>. The new configuration will be appended at <paramref name="index"/>.</summary>
    public static MembershipPlan For(Membership current, MembershipChange change, long index) => change switch
    {
        AttachMembers attach => Add(current, attach.Newcomers, attach.Timeout, index),
        AddLearners learners => Add(current, learners.Newcomers, TimeSpan.Zero, index),
        PromoteMembers promote => Promote(current, promote.Members),
        DetachMembers detach => Detach(current, detach.Members),
        UpdateContact update => Update(current, update),
        _ => throw new InvariantViolationException($"unknown change {change.GetType().Name}"),
    };

    /// <summary>Creates the joint configuration. Current voters vote in C_old, and future voters in C_new.</summary>
    public static Membership Joint(Membership current, Func<ClusterMember, bool> willVote) => current.Select(member => member with
    {
        IsOutgoing = member.IsVoter,
        IsVoter = willVote(member),
        Timeout = willVote(member) ? TimeSpan.Zero : member.Timeout,
    });

    /// <summary>Creates C_new from a joint configuration. Members that were voters only in C_old are removed.</summary>
    public static Membership LeaveJoint(Membership joint) => joint.Select(member =>
        member is { IsOutgoing: true, IsVoter: false } ? null : member with { IsOutgoing = false });

    private static MembershipPlan Add(Membership current, ImmutableArray<Newcomer> newcomers, TimeSpan timeout, long index)
    {
        if (newcomers.IsEmpty) return Reject(MembershipRejection.NoSuchMember, "the request contains no members");
        if (current.Members.Length + newcomers.Length > Membership.MaxMembers)
            return Reject(MembershipRejection.TooMany, $"a cluster has at most {Membership.MaxMembers} members");
        var added = new List<ClusterMember>();
        foreach (var newcomer in newcomers)
        {
            if (newcomer.Id.IsNone) return Reject(MembershipRejection.Malformed, "a member's ID cannot be zero");
            if (!newcomer.Contact.IsWithinBounds) return TooLong();
            foreach (var member in current.Members.Concat(added))
            {
                if (member.Id == newcomer.Id) return Reject(MembershipRejection.AlreadyMember, $"{GetName(member)} is already a member");
                if (newcomer.Contact.PeerAddress.Length > 0 && member.Contact.PeerAddress == newcomer.Contact.PeerAddress)
                    return Reject(
                        MembershipRejection.AlreadyMember, $"{newcomer.Contact.PeerAddress} is already the address of {GetName(member)}");
            }

            // The member's data directory is not known yet (zero). Session is the index of the entry that adds it.
            added.Add(new(newcomer.Id, 0) { Session = index, Timeout = timeout, Contact = newcomer.Contact });
        }

        return Accept(current.With(added));
    }

    private static MembershipPlan Promote(Membership current, ImmutableArray<MemberId> ids)
    {
        foreach (var id in ids)
        {
            if (current.Find(id) is not { } member) return NoSuchMember(id);
            if (!member.IsLearner) return Reject(MembershipRejection.NotLearner, $"{GetName(member)} is already a voter");
        }

        return ids.IsEmpty
            ? Reject(MembershipRejection.NoSuchMember, "the request contains no members")
            : Accept(Joint(current, member => member.IsVoter || ids.Contains(member.Id)));
    }

    private static MembershipPlan Detach(Membership current, ImmutableArray<MemberId> ids)
    {
        foreach (var id in ids)
            if (current.Find(id) is null)
                return NoSuchMember(id);
        if (ids.IsEmpty) return Reject(MembershipRejection.NoSuchMember, "the request contains no members");
        if (current.Voters.All(voter => ids.Contains(voter.Id))) return Reject(MembershipRejection.LastVoter, "no voter would remain");
        var withoutLearners = current.Select(member => member.IsLearner && ids.Contains(member.Id) ? null : member);
        var areLearners = withoutLearners.Members.All(member => !ids.Contains(member.Id));
        return Accept(areLearners ? withoutLearners : Joint(withoutLearners, member => member.IsVoter && !ids.Contains(member.Id)));
    }

    private static MembershipPlan Update(Membership current, UpdateContact update)
    {
        if (current.Find(update.Member) is not { } member) return NoSuchMember(update.Member);
        if (!update.Contact.IsWithinBounds) return TooLong();
        foreach (var other in current.Members)
            if (other.Id != member.Id && update.Contact.PeerAddress.Length > 0 && other.Contact.PeerAddress == update.Contact.PeerAddress)
                return Reject(
                    MembershipRejection.AlreadyMember, $"{update.Contact.PeerAddress} is already the address of {GetName(other)}");
        return Accept(current.Select(each => each.Id == member.Id ? each with { Contact = update.Contact.Or(each.Contact) } : each));
    }

    private static string GetName(ClusterMember member) => member.Contact.Name.Length > 0 ? member.Contact.Name : member.Id.ToString();

    private static MembershipPlan Accept(Membership next) => new(next, default, "");

    private static MembershipPlan NoSuchMember(MemberId id) => Reject(MembershipRejection.NoSuchMember, $"no member has the ID {id}");

    private static MembershipPlan TooLong() =>
        Reject(MembershipRejection.Malformed, $"a member's name and addresses can have at most {MemberContact.MaxTextBytes} bytes each");

    private static MembershipPlan Reject(MembershipRejection refusal, string text) => new(null, refusal, text);
}
