using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Joining;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>
/// Lets <c>aq etcd</c> replace the etcd binary in Bitnami's container image, whose start scripts rely on extra environment variables and on
/// certain phrases in etcd's log.
/// </summary>
internal static class BitnamiScripts
{
    private const string AllowNoAuthenticationVariable = "ALLOW_NONE_AUTHENTICATION";
    private const string DisasterRecoveryVariable = "ETCD_DISASTER_RECOVERY";

    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Whether Bitnami's scripts started this process. They set <c>ETCD_DAEMON_USER</c>, which the image itself does not.
    /// </summary>
    public static bool AreInUse(IReadOnlyDictionary<string, string> variables) => variables.ContainsKey("ETCD_DAEMON_USER");

    /// <summary>
    /// Removes the root password from the environment variables. <c>aq etcd</c> would otherwise reject it, but the scripts use it to create
    /// the root user themselves.
    /// </summary>
    public static IEnumerable<KeyValuePair<string, string>> WithoutPassword(IReadOnlyDictionary<string, string> variables) =>
        variables.Where(variable => !(AreInUse(variables) && variable.Key is "ETCD_ROOT_PASSWORD" or "ETCD_ROOT_PASSWORD_FILE"));

    /// <summary>
    /// Translates Bitnami's own environment variables. In a cluster without authentication, remote administration is enabled because a new
    /// pod adds itself by calling the other members.
    /// </summary>
    public static IReadOnlyList<Setting> GetSettings(IReadOnlyDictionary<string, string> variables) =>
        IsOn(variables, DisasterRecoveryVariable) ? throw new Origin($"variable {DisasterRecoveryVariable}", 0).Error(
            "it is rejected: the start script would delete the data, and then fail to restore it. Turn it off, and restore with `aq`.")
        : IsOn(variables, AllowNoAuthenticationVariable)
            ? [Setting.Create("server.remote-administration", "on", $"variable {AllowNoAuthenticationVariable}")]
        : [];

    /// <summary>
    /// Prints whether this node is still a member, in etcd's words. Before each restart, the scripts run the node until it logs that it has
    /// either connected to a peer or been removed. The scripts delete the data of a removed node, so this method reports a removal only if
    /// a quorum of the node's own cluster confirms it.
    /// </summary>
    public static async Task ReportMembershipAsync(NodeOptions options)
    {
        if (options.JoinAddresses.Count == 0) return;
        for (; ; await Task.Delay(s_pause))
        {
            try
            {
                if (StoredIdentity.Find(options) is not { } stored) continue;
                var list = await ClusterJoiner.ListMembersAsync(options, TlsClient.Load(), isFirstJoin: true, CancellationToken.None);
                ErrorLine.Write(
                    list.Header.ClusterId != stored.ClusterId ? "the other members belong to another cluster. See `aq reset`."
                    : list.Members.Any(member => member.ID == stored.Member.Value)
                        ? "still a member: established TCP streaming connection with remote peer."
                    : "the member has been permanently removed from the cluster.");
                return;
            }
            catch (CallFailedException)
            {
                // The other members have no quorum yet, so retry.
            }
        }
    }

    private static bool IsOn(IReadOnlyDictionary<string, string> variables, string name) =>
        AreInUse(variables) && variables.GetValueOrDefault(name)?.ToUpperInvariant() is "YES" or "TRUE" or "1";
}
