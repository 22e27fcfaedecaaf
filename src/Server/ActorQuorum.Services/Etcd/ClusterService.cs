using ActorQuorum.Etcd;
using ActorQuorum.Node;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.Server.Etcd.Wire;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// Implements etcd's Cluster service, which lists, adds, removes, updates and promotes members. <paramref name="isTls"/> selects the scheme
/// of client URLs, and if it is null, the scheme of the current request is used.
/// </summary>
internal sealed class ClusterService(IQuorumNode node, CallAccess access, bool? isTls = false) : Cluster.ClusterBase
{
    // As in etcd, membership responses have no revision.
    private ResponseHeader Header => node.HeaderAt(revision: 0);

    private bool IsPeerTls => IServedNode.Of(node) is { UsesPeerTls: true };

    /// <summary>Requires no authentication, because clients list the members before they log in.</summary>
    public override async Task<MemberListResponse> MemberList(MemberListRequest request, ServerCallContext context)
    {
        if (request.Linearizable)
        {
            await node.QueryAsync(ReadProbe.Barrier, Consistency.Linearizable, context.CancellationToken);
        }

        var status = node.Status;
        var response = new MemberListResponse { Header = Header, Members = { ToWire(status.Members, context) } };

        // Omit ActorQuorum's extra fields from JSON, because some etcd clients reject unknown fields.
        if (ClientCall.Of(context).IsJson) return response;

        // The cluster-wide version that determines which commands may be used, like etcd's cluster version.
        response.FeatureLevel = (uint)status.FeatureLevel;
        if (IServedNode.Of(node)?.View is not { } view) return response;

        // The bootstrap ID tells apart clusters that were started from the same configuration.
        var lineage = view.Lineage;
        response.Founding = lineage.Cluster.BootstrapId;
        response.Lineage = ByteString.CopyFrom(lineage.Encode());
        response.IsInMemory = view.IsInMemory;

        // The client reports the latest revision that it has seen. Tell it if a restore from a backup has lost that revision, which is so
        // if the store has not reached it, or if it lies in a gap (a range of revisions that the restore skipped).
        var store = view.State.View;
        response.IsRevisionLost = request.Linearizable
            && (request.SeenRevision > store.Revision || store.Gaps.Contains(request.SeenRevision));
        return response;
    }

    public override async Task<MemberAddResponse> MemberAdd(MemberAddRequest request, ServerCallContext context)
    {
        var parsed = MemberUrls.ParseNewMembers(request) ?? throw ErrorTable.BadMember.ToException();
        MemberContact[] newMembers = [.. parsed.Select(member => ReplaceWildcards(member))];
        var members = await ChangeAsync(context, membership => request.IsLearner
            ? membership.AttachLearnersAsync(newMembers, context.CancellationToken)
            : membership.AttachAsync(newMembers, cancellationToken: context.CancellationToken));
        return new MemberAddResponse
        {
            Header = Header,
            Member = members.FirstOrDefault(member => member.PeerURLs.Contains(MemberUrls.ToUrl(newMembers[0].PeerAddress, IsPeerTls))),
            Members = { members },
        };
    }

    public override async Task<MemberRemoveResponse> MemberRemove(MemberRemoveRequest request, ServerCallContext context)
    {
        var members = await ChangeAsync(
            context, membership => membership.DetachAsync(Ids(request.ID, request.Others), context.CancellationToken));
        return new MemberRemoveResponse { Header = Header, Members = { members } };
    }

    public override async Task<MemberUpdateResponse> MemberUpdate(MemberUpdateRequest request, ServerCallContext context)
    {
        var contact = ReplaceWildcards(MemberUrls.ParseUpdate(request) ?? throw ErrorTable.BadMember.ToException(), new(request.ID));
        var members = await ChangeAsync(context, membership => membership.UpdateAsync(new(request.ID), contact, context.CancellationToken));
        return new MemberUpdateResponse { Header = Header, Members = { members } };
    }

    public override async Task<MemberPromoteResponse> MemberPromote(MemberPromoteRequest request, ServerCallContext context)
    {
        var members = await ChangeAsync(
            context, membership => membership.PromoteAsync(Ids(request.ID, request.Others), context.CancellationToken));
        return new MemberPromoteResponse { Header = Header, Members = { members } };
    }

    private static MemberId[] Ids(ulong first, IEnumerable<ulong> others) =>
        [.. others.Prepend(first).Distinct().Select(id => new MemberId(id))];

    /// <summary>Turns wildcard hosts such as 0.0.0.0 into addresses that others can connect to, or rejects the request.</summary>
    private MemberContact ReplaceWildcards(MemberContact contact, MemberId updated = default)
    {
        try
        {
            return AdvertisedAddresses.ForChange(contact, node.Status.Members, updated);
        }
        catch (ArgumentException rejection)
        {
            throw ErrorTable.Invalid(rejection.Message);
        }
    }

    private IEnumerable<ActorQuorum.Etcd.Member> ToWire(IReadOnlyList<MemberInfo> members, ServerCallContext context)
    {
        var useTls = isTls ?? ClientCall.Of(context).IsTls;
        return members.Select(member => MemberUrls.ToWire(member, IsPeerTls, useTls));
    }

    private async Task<IReadOnlyList<ActorQuorum.Etcd.Member>> ChangeAsync(
        ServerCallContext context, Func<IMembershipNode, Task<IReadOnlyList<MemberInfo>>> change)
    {
        if (node is not IMembershipNode membership)
        {
            throw ErrorTable.Unsupported("cannot change its members");
        }

        await access.CheckWithCurrentUsersAsync(context);
        try
        {
            return [.. ToWire(await change(membership), context)];
        }
        catch (QuorumException rejection) when (rejection.Error == QuorumError.Refused)
        {
            throw ErrorTable.Invalid(rejection.Message);
        }
    }
}
