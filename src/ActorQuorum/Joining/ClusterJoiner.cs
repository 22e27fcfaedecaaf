using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;
using Member = ActorQuorum.Etcd.Member;

namespace ActorQuorum.Joining;

/// <summary>
/// Implements the <c>cluster.join</c> setting before a node starts: fetches the member list of an existing cluster from one of the
/// configured addresses, and finds this node in it. A node that already has data ignores the setting.
/// </summary>
internal static class ClusterJoiner
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>The timeout for an initial member that is still waiting for the others. It starts even without a response.</summary>
    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Returns the options with the join addresses removed, and with <c>Join</c> set if this node joins for the first time.
    /// </summary>
    /// <param name="options">The node's settings.</param>
    /// <param name="tls">TLS for the call, or null to use the node's own certificates.</param>
    /// <param name="rejectsInitialMember">
    /// Whether the data directory of an initial member is an error. If false, all members can share the setting.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="IOException">
    /// The node has no data, and no member responds, or the cluster needs a newer release or has not added this node yet.
    /// </exception>
    public static async Task<NodeOptions> PrepareAsync(
        NodeOptions options, TlsClient? tls, bool rejectsInitialMember, CancellationToken cancellationToken)
    {
        var prepared = options with { JoinAddresses = [] };
        if (options.JoinAddresses.Count == 0 || options.Join is not null) return prepared;
        var endpoints = string.Join(',', options.JoinAddresses);
        IdentityFile? stored = null;
        MemberListResponse response;
        try
        {
            var previousJoin = NodeIdentityResolver.FindPreviousJoin(new LocalFileSystem(), options);

            // A null identity means a first join. With rejectsInitialMember, an initial member is treated as joining for the first time, so
            // that its directory is rejected when the node opens it.
            stored = rejectsInitialMember && previousJoin is null ? null : StoredIdentity.Find(options);
            if (stored is not null)
            {
                // An initial member that never ran is still waiting for the others. If another cluster responds at the join addresses,
                // the operator now wants the node there. If its own cluster responds, it goes on as an initial member.
                if (!StoredIdentity.IsUnused(options)) return prepared;
                response = await ListMembersAsync(options, tls, isFirstJoin: false, cancellationToken).ConfigureAwait(false);
                if (response.Header.ClusterId == stored.ClusterId) return prepared;
            }

            response = await ListMembersAsync(options, tls, isFirstJoin: true, cancellationToken).ConfigureAwait(false);
        }
        catch (CallFailedException) when (stored is not null)
        {
            return prepared;
        }
        catch (Exception e) when (e.IsIOError || e is CallFailedException or ArgumentException)
        {
            throw new IOException($"{options.Name} cannot join: {e.Message}", e);
        }

        if (response.FeatureLevel > FeatureLevel.Current)
        {
            throw new IOException(
                $"{options.Name} cannot join: the cluster at {endpoints} is at feature level {response.FeatureLevel}, "
                + $"but this release supports only level {FeatureLevel.Current}. Install the release that the members run.");
        }

        try
        {
            MemberInfo[] members = [.. response.Members.Select(ToMemberInfo)];
            return prepared with { Join = ClusterJoin.Find(options, response.Header.ClusterId, members, $" --endpoints {endpoints}") };
        }
        catch (InvalidOperationException e)
        {
            throw new IOException($"{options.Name} cannot join at {endpoints}: {e.Message}", e);
        }
    }

    /// <summary>
    /// Fetches the member list. A first join retries, and uses a linearizable read, which proves that the cluster is running. Otherwise
    /// the method only asks once which cluster is there.
    /// </summary>
    public static async Task<MemberListResponse> ListMembersAsync(
        NodeOptions options, TlsClient? tls, bool isFirstJoin, CancellationToken cancellationToken)
    {
        var request = new MemberListRequest { Linearizable = isFirstJoin };
        var usesOwnCertificates = tls is null
            && (options.Server.Tls is { AllowsPlain: false } || options.JoinAddresses.All(EndpointAddress.IsTls));

        // Try the node's own certificates with each CA in turn, and finally the given tls. If that is null, the final attempt uses TLS only
        // for https:// addresses, because the cluster may not have TLS yet.
        var clients = (usesOwnCertificates ? NodeTlsClientFactory.GetAuthorities(options) : [])
            .Select(TlsClient? (authority) => NodeTlsClientFactory.CreateClient(options, authority)).Append(tls);
        CallFailedException? firstFailure = null;
        foreach (var client in clients)
        {
            // Unlike a client, a joiner need not reject a fork (a cluster that was restored from another's backup), because it can join
            // only a cluster to which an operator has added it.
            using var session = new Session(
                [.. options.JoinAddresses.Select(address => new Endpoint(address, null, client, NodeTlsClientFactory.Names))],
                home: new() { AcceptsForks = true })
            {
                TriesOnce = !isFirstJoin,
            };
            try
            {
                return await session.Runner.CallAsync(
                    (node, call) => node.Calls.AsyncUnaryCall(EtcdMethods.MemberList, null, call, request),
                    CallRules.Read(isFirstJoin ? Timeout : RejoinTimeout), cancellationToken).ConfigureAwait(false);
            }
            catch (CallFailedException e) when (e.IsTlsError)
            {
                firstFailure ??= e;
            }
        }

        throw firstFailure!;
    }

    private static MemberInfo ToMemberInfo(Member member) => new(
        new MemberId(member.ID), member.Name, GetAddress(member.PeerURLs), GetAddress(member.ClientURLs)) { IsLearner = member.IsLearner };

    private static string GetAddress(IEnumerable<string> urls) =>
        urls.Select(EndpointAddress.Parse).FirstOrDefault(address => address is not null) is { } found
            ? EndpointAddress.HostAndPort(found)
            : "";
}
