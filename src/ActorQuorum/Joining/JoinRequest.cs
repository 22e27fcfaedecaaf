using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.LocalFiles;
using Google.Protobuf;
using Member = ActorQuorum.Etcd.Member;

namespace ActorQuorum.Joining;

/// <summary><c>cluster.join</c>: gets the members of a cluster from one of its nodes, and finds this node among them.</summary>
internal static class JoinRequest
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The timeout for a node that has started before. It is short because such a node only verifies the cluster id, and starts even
    /// if there is no response.
    /// </summary>
    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the options without addresses to ask, and with <c>Join</c> set if this node joins for the first time.</summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="tls">TLS for the call, or null to use the node's own certificates.</param>
    /// <param name="refusesFounder">Whether a founder's directory is an error. Otherwise all members can share the setting.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="IOException">
    /// No member responds, or the cluster is another one, needs a newer release, or has not added this node yet.
    /// </exception>
    public static async Task<NodeOptions> PrepareAsync(
        NodeOptions options, TlsClient? tls, bool refusesFounder, CancellationToken cancellationToken)
    {
        var prepared = options with { JoinAddresses = [] };
        if (options.JoinAddresses.Count == 0 || options.Join is not null) return prepared;
        var endpoints = string.Join(',', options.JoinAddresses);
        IdentityFile? stored = null;
        ClusterJoin? previousJoin;
        MemberListResponse answer;
        try
        {
            previousJoin = OwnIdentity.FindPreviousJoin(new LocalFileSystem(), options);
            stored = refusesFounder && previousJoin is null ? null : StoredIdentity.Find(options);
            answer = await ListMembersAsync(options, tls, isFirst: stored is null, cancellationToken).ConfigureAwait(false);
            if (stored is not null && answer.Header.ClusterId != stored.ClusterId && StoredIdentity.IsUnused(options))
            {
                // Only a quorum's answer shows that the other cluster exists, and is not waiting for its first start too.
                answer = await ListMembersAsync(options, tls, isFirst: true, cancellationToken).ConfigureAwait(false);
                stored = null;
            }
        }
        catch (CallFailedException) when (stored is not null)
        {
            return prepared;
        }
        catch (Exception e) when (e is CallFailedException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new IOException($"{options.Name} cannot join: {e.Message}", e);
        }

        if (stored is not null && answer.Header.ClusterId != stored.ClusterId && answer.Header.ClusterId != previousJoin?.ClusterId)
        {
            var mismatch = $"its data directory {options.DataDirectory} "
                + $"belongs to cluster {stored.ClusterId:x}, but {endpoints} belongs to {answer.Header.ClusterId:x}.";
            if (refusesFounder || await IsReplacedAsync(options, stored, tls, cancellationToken).ConfigureAwait(false))
            {
                throw new IOException($"{options.Name} cannot join: {mismatch} If that cluster has replaced this node's cluster, "
                    + "move the data directory away and start the node again. "
                    + "Without --join and cluster.join, the node would start, and both clusters could accept writes.");
            }

            return prepared with { Warnings = [.. options.Warnings, $"ignores cluster.join: {mismatch}"] };
        }

        if (answer.FeatureLevel > FeatureLevel.Current)
        {
            throw new IOException(
                $"{options.Name} cannot join: the cluster at {endpoints} is at feature level {answer.FeatureLevel}, "
                + $"but this release supports only level {FeatureLevel.Current}. Install the release that the members run.");
        }

        if (stored is not null) return prepared;
        try
        {
            MemberInfo[] members = [.. answer.Members.Select(ToMemberInfo)];
            return prepared with { Join = ClusterJoin.Find(options, answer.Header.ClusterId, members, $" --endpoints {endpoints}") };
        }
        catch (InvalidOperationException e)
        {
            throw new IOException($"{options.Name} cannot join at {endpoints}: {e.Message}", e);
        }
    }

    /// <summary>For a first join, a quorum confirms the list.</summary>
    public static Task<MemberListResponse> ListMembersAsync(
        NodeOptions options, TlsClient? tls, bool isFirst, CancellationToken cancellationToken) =>
        ListMembersAsync(options, tls, needsQuorum: isFirst, triesOnce: !isFirst, cancellationToken);

    public static async Task<MemberListResponse> ListMembersAsync(
        NodeOptions options, TlsClient? tls, bool needsQuorum, bool triesOnce, CancellationToken cancellationToken)
    {
        var usesOwn = tls is null && (options.Server.Tls is { AllowsPlain: false } || options.JoinAddresses.All(EndpointAddress.IsTls));

        // The last attempt uses TLS only for https:// addresses, because the cluster may not have TLS yet.
        var clients = (usesOwn ? OwnCertificates.GetAuthorities(options) : [])
            .Select(TlsClient? (authority) => OwnCertificates.CreateClient(options, authority)).Append(tls);
        var request = new MemberListRequest { Linearizable = needsQuorum }.ToByteString();
        CallFailedException? firstFailure = null;
        foreach (var client in clients)
        {
            using var group = new Session(
                [.. options.JoinAddresses.Select(address => new Endpoint(address, null, client, OwnCertificates.Names))])
            {
                TriesOnce = triesOnce,
            };
            try
            {
                var answer = await group.Runner.CallAsync(
                    (node, call) => node.Calls.AsyncUnaryCall(EtcdMethods.Encoded("Cluster", "MemberList"), null, call, request),
                    CallRules.Read(triesOnce ? RejoinTimeout : Timeout), cancellationToken).ConfigureAwait(false);
                return MemberListResponse.Parser.ParseFrom(answer);
            }
            catch (CallFailedException e) when (e.IsTlsError)
            {
                firstFailure ??= e;
            }
        }

        throw firstFailure!;
    }

    /// <summary>
    /// Whether another cluster has taken the place of this node's. A stale member or a stranger at one address must not prevent a start.
    /// </summary>
    private static async Task<bool> IsReplacedAsync(
        NodeOptions options, IdentityFile stored, TlsClient? tls, CancellationToken cancellationToken)
    {
        var clusters = await ServingCluster.FindAsync(options, options.JoinAddresses, tls, cancellationToken).ConfigureAwait(false);
        if (clusters.Any(cluster => cluster.Id == stored.ClusterId)) return false;
        return clusters.Any(cluster =>
            cluster.IsRebuilt ? IsSuccessor(cluster, options, stored) : !stored.IsRebuilt && cluster.HasMember(stored.Member));
    }

    /// <summary>
    /// A successor is newer than this node's data. It has one of its members, unless the setting names only new machines. A node that was
    /// split off and removed has none.
    /// </summary>
    private static bool IsSuccessor(ServingCluster rebuilt, NodeOptions options, IdentityFile stored)
    {
        try
        {
            using var store = OfflineNodeStore.Open(new LocalFileSystem(), options);
            var state = store.Read();
            var members = state.Durable.LatestMembership().Members;
            var sharesMember = members.IsEmpty || members.Any(member => rebuilt.HasMember(member.Id) || HasAddress(member.Contact));
            var asksOwnMembers = options.JoinAddresses.Any(
                address => members.Any(member => HostAndPort.Matches(member.Contact.ClientAddress, GetAddress([address]))));
            return (sharesMember || !asksOwnMembers) && rebuilt.Term > state.LastTerm;
        }
        catch (IOException)
        {
            return !stored.IsRebuilt;
        }

        bool HasAddress(MemberContact contact) =>
            rebuilt.Answer.Members.Any(other => HostAndPort.Matches(contact.PeerAddress, GetAddress(other.PeerURLs)));
    }

    private static MemberInfo ToMemberInfo(Member member) => new(
        new MemberId(member.ID), member.Name, GetAddress(member.PeerURLs), GetAddress(member.ClientURLs)) { IsLearner = member.IsLearner };

    private static string GetAddress(IEnumerable<string> urls) =>
        urls.Select(EndpointAddress.Parse).FirstOrDefault(address => address is not null) is { } found
            ? EndpointAddress.HostAndPort(found)
            : "";
}
