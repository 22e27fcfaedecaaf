using System.Collections.Immutable;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Stores;

namespace ActorQuorum;

// Membership changes: adding, promoting, removing and updating members. Each change is validated here, and committed through the leader.
public sealed partial class QuorumNode : IMembershipNode
{
    /// <summary>Adds members as learners, and promotes them together once all of them have caught up.</summary>
    /// <remarks>Start the new members after this method returns. If they do not catch up in time, they remain learners.</remarks>
    /// <param name="newcomers">The new members.</param>
    /// <param name="timeout">
    /// The time allowed for catching up, from one millisecond to one year. By default there is no limit, and after ten minutes the new
    /// members no longer wait for each other.
    /// </param>
    /// <param name="cancellationToken">Cancels only the wait. The change may still take effect.</param>
    /// <returns>All members.</returns>
    /// <exception cref="QuorumException">The change failed or has an unknown outcome. See <see cref="QuorumException.Error"/>.</exception>
    public Task<IReadOnlyList<MemberInfo>> AttachAsync(
        IReadOnlyCollection<MemberContact> newcomers, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var catchUpTimeout = timeout ?? AttachMembers.Forever;
        ArgumentOutOfRangeException.ThrowIfLessThan(catchUpTimeout, TimeSpan.FromMilliseconds(1), nameof(timeout));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(catchUpTimeout, AttachMembers.Forever, nameof(timeout));
        return AddMembersAsync(new AttachMembers([.. ToNewcomers(newcomers)], catchUpTimeout), newcomers, cancellationToken);
    }

    /// <summary>Adds learners, which replicate the log but cannot vote until they are promoted.</summary>
    /// <param name="newcomers">The new members.</param>
    /// <param name="cancellationToken">Cancels only the wait. The change may still take effect.</param>
    /// <returns>All members.</returns>
    /// <exception cref="QuorumException">The change failed or has an unknown outcome. See <see cref="QuorumException.Error"/>.</exception>
    public Task<IReadOnlyList<MemberInfo>> AttachLearnersAsync(
        IReadOnlyCollection<MemberContact> newcomers, CancellationToken cancellationToken = default) =>
        AddMembersAsync(new AddLearners([.. ToNewcomers(newcomers)]), newcomers, cancellationToken);

    /// <summary>Turns learners that have caught up into voters.</summary>
    /// <param name="members">The members.</param>
    /// <param name="cancellationToken">Cancels only the wait. The change may still take effect.</param>
    /// <returns>All members.</returns>
    /// <exception cref="QuorumException">The change failed or has an unknown outcome. See <see cref="QuorumException.Error"/>.</exception>
    public Task<IReadOnlyList<MemberInfo>> PromoteAsync(
        IReadOnlyCollection<MemberId> members, CancellationToken cancellationToken = default) =>
        ChangeMembersAsync(new PromoteMembers(ToMemberIds(members)), cancellationToken);

    /// <summary>Removes members in a single change. Their processes keep running, but reject requests, until you stop them.</summary>
    /// <param name="members">The members.</param>
    /// <param name="cancellationToken">Cancels only the wait. The change may still take effect.</param>
    /// <returns>The remaining members.</returns>
    /// <exception cref="QuorumException">The change failed or has an unknown outcome. See <see cref="QuorumException.Error"/>.</exception>
    public Task<IReadOnlyList<MemberInfo>> DetachAsync(
        IReadOnlyCollection<MemberId> members, CancellationToken cancellationToken = default) =>
        ChangeMembersAsync(new DetachMembers(ToMemberIds(members)), cancellationToken);

    /// <summary>Changes the name or the addresses of a member.</summary>
    /// <param name="member">The member.</param>
    /// <param name="contact">The new name and addresses. An empty string keeps the current value.</param>
    /// <param name="cancellationToken">Cancels only the wait. The change may still take effect.</param>
    /// <returns>All members.</returns>
    /// <exception cref="QuorumException">The change failed or has an unknown outcome. See <see cref="QuorumException.Error"/>.</exception>
    public Task<IReadOnlyList<MemberInfo>> UpdateAsync(
        MemberId member, MemberContact contact, CancellationToken cancellationToken = default)
    {
        var change = new UpdateContact(member, AdvertisedAddresses.ForChange(ValidateContact(contact, isAdded: false), Members, member));
        return ChangeIfNamesAreFreeAsync(
            change, other => other.Id != member && other.Name == contact.Name, "is the name of another member", cancellationToken);
    }

    /// <summary>Requests a membership change. Once it is committed, returns all members sorted by name.</summary>
    internal async Task<IReadOnlyList<MemberInfo>> ChangeMembersAsync(
        MembershipChange change, CancellationToken cancellationToken = default)
    {
        var command = change.Encode();
        var permit = Admit(command, cancellationToken);
        var result = await _instance.AskAsync(new(RequestKind.Change, command, cancellationToken), permit).ConfigureAwait(false);
        if (!MembershipEncoding.TryDecode(result.Payload.Span, out var membership))
            throw CreateRejection(
                QuorumError.OutcomeUnknown,
                "the leader changed the members, but its response cannot be decoded; run the same release on all nodes");
        return [.. membership.Members.Select(View.ToMemberInfo).OrderBy(member => member.Name, StringComparer.Ordinal)];
    }

    private Task<IReadOnlyList<MemberInfo>> AddMembersAsync(
        MembershipChange change, IReadOnlyCollection<MemberContact> newcomers, CancellationToken cancellationToken)
    {
        var names = newcomers.Select(newcomer => newcomer.Name).ToList();
        return ChangeIfNamesAreFreeAsync(change, member => names.Contains(member.Name), "is already a member", cancellationToken);
    }

    private async Task<IReadOnlyList<MemberInfo>> ChangeIfNamesAreFreeAsync(
        MembershipChange change, Func<MemberInfo, bool> hasName, string reason, CancellationToken cancellationToken)
    {
        // A follower can still list a member that was just removed or renamed, so a linearizable read updates the list before a rejection.
        if (FindOwner() is not null) await CatchUpAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        if (FindOwner() is { } owner) throw CreateRejection(QuorumError.AlreadyAMember, $"{owner.Name} {reason}");
        return await ChangeMembersAsync(change, cancellationToken).ConfigureAwait(false);

        MemberInfo? FindOwner() => Members.FirstOrDefault(member => member.Name.Length > 0 && hasName(member));

        async Task CatchUpAsync()
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2) + _options.Election.Timeout, _services.Time);
            Task read = QueryAsync(ReadProbe.Barrier, Consistency.Linearizable, timeout.Token);
            await read.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private IEnumerable<Newcomer> ToNewcomers(IReadOnlyCollection<MemberContact> newcomers)
    {
        ArgumentNullException.ThrowIfNull(newcomers);
        if (newcomers.Count > Membership.MaxMembers)
            throw CreateRejection(QuorumError.TooManyMembers, $"a cluster has at most {Membership.MaxMembers} members");
        foreach (var newcomer in newcomers)
        {
            var contact = AdvertisedAddresses.ForChange(ValidateContact(newcomer, isAdded: true), Members);
            yield return new(ClusterIdentity.ComputeMemberId(_options.ClusterName, contact.Name, contact.PeerAddress), contact);
        }
    }

    private ImmutableArray<MemberId> ToMemberIds(IReadOnlyCollection<MemberId> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        return members.Count <= Membership.MaxMembers
            ? [.. members]
            : throw CreateRejection(
                QuorumError.NoSuchMember,
                $"the request contains {members.Count} members, but a cluster has at most {Membership.MaxMembers}");
    }

    /// <summary>Applies the same rules as the configuration file, so that no invalid name or address ever reaches the log.</summary>
    private static MemberContact ValidateContact(MemberContact member, bool isAdded)
    {
        ArgumentNullException.ThrowIfNull(member);
        if (member.Name.Length > 0 && MembersReader.ValidateName(member.Name) is { } why)
            throw new ArgumentException($"The member's name {why}", nameof(member));
        foreach (var address in (string[])[member.PeerAddress, member.ClientAddress])
            if (address.Length > 0 && !MembersReader.IsHostAndPort(address))
                throw new ArgumentException(
                    $"A member's address must be host:port with a port from 1 to 65535, such as 127.0.0.1:7101, but is \"{address}\".",
                    nameof(member));
        if (isAdded && member.PeerAddress.Length == 0)
            throw new ArgumentException("A new member needs a peer address.", nameof(member));
        return member;
    }
}
