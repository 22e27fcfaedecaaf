using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;

namespace ActorQuorum.Joining;

/// <summary>A cluster that has answered with a quorum at a client address.</summary>
internal sealed record ServingCluster(string Address, MemberListResponse Answer)
{
    public ulong Id => Answer.Header.ClusterId;

    public long Term => (long)Answer.Header.RaftTerm;

    /// <summary>Whether a restore, <c>recover</c> or <c>solo</c> has created the cluster. Elections never reach such a term.</summary>
    public bool IsRebuilt => Term >= FreshNumbers.WithoutClock.Term.Fallback;

    /// <summary>Whether <c>solo</c> has created the cluster while its predecessor had a quorum.</summary>
    public bool IsSplitOff => SoloClusterId.Matches(Id);

    /// <summary>Asks each address once, and leaves out those that do not answer in time.</summary>
    public static async Task<ServingCluster[]> FindAsync(
        NodeOptions options, IEnumerable<string> addresses, TlsClient? tls, CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(addresses.Where(address => address.Length > 0).Select(AskAsync)).ConfigureAwait(false);
        return [.. answers.OfType<ServingCluster>()];

        async Task<ServingCluster?> AskAsync(string address)
        {
            try
            {
                var list = JoinRequest.ListMembersAsync(
                    options with { JoinAddresses = [address] }, tls, needsQuorum: true, triesOnce: true, cancellationToken);
                return new(address, await list.ConfigureAwait(false));
            }
            catch (Exception e) when (e is CallFailedException or IOException or UnauthorizedAccessException or ArgumentException)
            {
                return null;
            }
        }
    }

    public bool HasMember(MemberId id) => Answer.Members.Any(member => member.ID == id.Value);

    public bool HasPeerAddress(string address) =>
        Answer.Members.Any(member => HostAndPort.Matches(address, JoinRequest.GetAddress(member.PeerURLs)));
}
