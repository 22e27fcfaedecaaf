using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using Member = ActorQuorum.Etcd.Member;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// <c>run --join</c>: gets the members of a cluster from one of its nodes, and finds this node among them. It changes nothing.
/// </summary>
internal static class ClusterJoinCheck
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The timeout for a node that has joined before. It is short because such a node only verifies the cluster id, and starts even
    /// if there is no response.
    /// </summary>
    private static readonly TimeSpan RejoinTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the options, with <c>Join</c> set if this node is joining for the first time.</summary>
    /// <exception cref="CommandFailedException">
    /// The endpoint does not respond, belongs to another cluster, needs a newer release, or has not added this node yet.
    /// </exception>
    public static async Task<NodeOptions> PrepareAsync(NodeOptions options, string endpoint)
    {
        var previousJoin = FindPreviousJoin(options);
        using var etcd = new EtcdClient([endpoint], previousJoin is null ? Timeout : RejoinTimeout, tls: TlsClient.Load());
        MemberListResponse answer;
        try
        {
            answer = await etcd.MembersAsync(isLinearizable: previousJoin is null);
        }
        catch (CommandFailedException) when (previousJoin is not null)
        {
            return options;
        }
        catch (CommandFailedException e)
        {
            throw new CommandFailedException(e.ExitCode, $"{options.Name} cannot join: {e.Message}", e);
        }

        if (answer.FeatureLevel > FeatureLevel.Current)
        {
            throw new CommandFailedException(
                ExitCode.Failed,
                $"{options.Name} cannot join: the cluster at {endpoint} is at feature level {answer.FeatureLevel}, "
                + $"but this release supports only level {FeatureLevel.Current}. Install the release that the members run.");
        }

        if (previousJoin is not null)
        {
            return answer.Header.ClusterId == previousJoin.ClusterId
                ? options
                : throw new CommandFailedException(
                    ExitCode.Failed,
                    $"{options.Name} cannot join: its data directory {options.DataDirectory} "
                    + $"belongs to cluster {previousJoin.ClusterId:x}, but {endpoint} belongs to {answer.Header.ClusterId:x}. "
                    + "Start it without --join, or give it its own data directory.");
        }

        try
        {
            return options with { Join = ClusterJoin.Find(options, answer.Header.ClusterId, [.. answer.Members.Select(ToMemberInfo)]) };
        }
        catch (InvalidOperationException e)
        {
            throw new CommandFailedException(ExitCode.Failed, $"{options.Name} cannot join at {endpoint}: {e.Message}", e);
        }
    }

    private static ClusterJoin? FindPreviousJoin(NodeOptions options)
    {
        try
        {
            return NodeIdentity.FindPreviousJoin(new LocalFileSystem(), options);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CommandFailedException(ExitCode.Failed, $"{options.Name} cannot join: {e.Message}", e);
        }
    }

    private static MemberInfo ToMemberInfo(Member member) => new(
        new MemberId(member.ID), member.Name, GetAddress(member.PeerURLs), GetAddress(member.ClientURLs)) { IsLearner = member.IsLearner };

    private static string GetAddress(IEnumerable<string> urls) =>
        urls.Select(EndpointAddress.Parse).FirstOrDefault(address => address is not null) is { } found
            ? EndpointAddress.HostAndPort(found)
            : "";
}
