using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Joining;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// Runs before a node starts. If the node has join addresses, it prepares joining the existing cluster, and translates a failure into the
/// right exit code.
/// </summary>
internal static class ClusterJoinCheck
{
    /// <summary>
    /// Returns the options, completed for joining if the node has join addresses. <paramref name="rejectsInitialMember"/> makes it an error
    /// if the node is one of the cluster's initial members.
    /// </summary>
    /// <exception cref="CommandFailedException">A call to the cluster has failed.</exception>
    /// <exception cref="IOException">The node cannot join for another reason.</exception>
    public static async Task<NodeOptions> PrepareAsync(NodeOptions options, bool rejectsInitialMember)
    {
        if (options.JoinAddresses.Count == 0) return options;
        try
        {
            return await ClusterJoiner.PrepareAsync(options, TlsClient.Load(), rejectsInitialMember, CancellationToken.None);
        }
        catch (IOException e) when (e.InnerException is CallFailedException call)
        {
            var failure = EtcdClient.ToCommandFailure(call);
            throw new CommandFailedException(failure.ExitCode, $"{options.Name} cannot join: {failure.Message}", e);
        }
    }
}
