using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Joining;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>What the start scripts of Bitnami's image expect from etcd, besides its flags.</summary>
internal static class BitnamiScripts
{
    private const string WithoutUsers = "ALLOW_NONE_AUTHENTICATION";
    private const string Recovery = "ETCD_DISASTER_RECOVERY";

    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    /// <summary>Only the scripts set this variable, and not the image.</summary>
    public static bool AreInUse(IReadOnlyDictionary<string, string> variables) => variables.ContainsKey("ETCD_DAEMON_USER");

    /// <summary>The scripts add root themselves, so its password is no reason to refuse the start.</summary>
    public static IEnumerable<KeyValuePair<string, string>> WithoutPassword(IReadOnlyDictionary<string, string> variables) =>
        variables.Where(variable => !(AreInUse(variables) && variable.Key is "ETCD_ROOT_PASSWORD" or "ETCD_ROOT_PASSWORD_FILE"));

    /// <summary>A new pod adds itself through the other members, also if the operator has chosen a cluster without users.</summary>
    public static IReadOnlyList<Setting> GetSettings(IReadOnlyDictionary<string, string> variables) =>
        IsOn(variables, Recovery) ? throw new Origin($"variable {Recovery}", 0).Error(
            "it is rejected: the start script would delete the data, and then fail to restore it. Turn it off, and restore with `aq`.")
        : IsOn(variables, WithoutUsers) ? [Setting.Create("server.remote-administration", "on", $"variable {WithoutUsers}")]
        : [];

    /// <summary>
    /// Before each restart, the scripts run the node until it prints one of two phrases. They delete the data after the second one, so
    /// only an answer from a quorum of the node's own cluster counts.
    /// </summary>
    public static async Task ReportMembershipAsync(NodeOptions options)
    {
        if (options.JoinAddresses.Count == 0) return;
        for (; ; await Task.Delay(s_pause))
        {
            try
            {
                if (StoredIdentity.Find(options) is not { } stored) continue;
                var list = await JoinRequest.ListMembersAsync(options, TlsClient.Load(), isFirst: true, CancellationToken.None);
                ErrorLine.Write(
                    list.Header.ClusterId != stored.ClusterId ? "the other members belong to another cluster. See `aq reset`."
                    : list.Members.Any(member => member.ID == stored.Member.Value)
                        ? "still a member: established TCP streaming connection with remote peer."
                    : "the member has been permanently removed from the cluster.");
                return;
            }
            catch (CallFailedException)
            {
                // The others have no quorum yet.
            }
        }
    }

    private static bool IsOn(IReadOnlyDictionary<string, string> variables, string name) =>
        AreInUse(variables) && variables.GetValueOrDefault(name)?.ToUpperInvariant() is "YES" or "TRUE" or "1";
}
