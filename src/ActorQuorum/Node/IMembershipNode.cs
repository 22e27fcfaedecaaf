namespace ActorQuorum;

/// <summary>A node that can change the members of its cluster (docs/operate/members.md).</summary>
/// <remarks>
/// A follower forwards each change to the leader, which makes one change at a time. Each method returns all members after the change was
/// committed, or fails with a <see cref="QuorumException"/>.
/// </remarks>
public interface IMembershipNode
{
    /// <inheritdoc cref="QuorumNode.AttachAsync"/>
    Task<IReadOnlyList<MemberInfo>> AttachAsync(
        IReadOnlyCollection<MemberContact> newcomers, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QuorumNode.AttachLearnersAsync"/>
    Task<IReadOnlyList<MemberInfo>> AttachLearnersAsync(
        IReadOnlyCollection<MemberContact> newcomers, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QuorumNode.PromoteAsync"/>
    Task<IReadOnlyList<MemberInfo>> PromoteAsync(IReadOnlyCollection<MemberId> members, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QuorumNode.DetachAsync"/>
    Task<IReadOnlyList<MemberInfo>> DetachAsync(IReadOnlyCollection<MemberId> members, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="QuorumNode.UpdateAsync"/>
    Task<IReadOnlyList<MemberInfo>> UpdateAsync(MemberId member, MemberContact contact, CancellationToken cancellationToken = default);
}
