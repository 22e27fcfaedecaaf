using ActorQuorum.Configuration;
using ActorQuorum.Core.Raft.Members;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Replicas;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// Logs where the node's configuration file differs from the membership stored in the Raft log, and which addresses are advertised in place
/// of wildcards such as 0.0.0.0. The stored membership takes precedence, so an operator who edits an address in the file would otherwise
/// wonder why nothing changes. <see cref="MemberConnectionManager"/> calls it whenever the membership changes.
/// </summary>
internal sealed class MemberAddressLogger(ILogger logger, NodeOptions options, MemberId self, ReplicaView view)
{
    private HashSet<string> _differences = [];
    private bool _hasStarted;
    private bool _hasCompared;

    public void Check(ConfigurationInUse configuration)
    {
        var (isStart, stored) = (!_hasStarted, configuration.Latest);
        if (!isStart && !configuration.IsCommitted) return;
        _hasStarted = true;
        if (isStart)
        {
            LogWildcards();
            LogDialAddresses();
        }

        // There is nothing to compare if the configuration predates this node's joining, or if the cluster is new and has not stored any
        // address yet.
        if (stored.Find(self) is null || stored.Members.All(member => member.Contact == MemberContact.Unknown)) return;
        var isFirst = !_hasCompared;
        _hasCompared = true;
        if (isFirst) LogNames(stored);
        string[] differences = [.. stored.Members.SelectMany(FindDifferences)];

        // Warn only about differences found at startup. Later ones come from `aq member update`, so the operator expects them.
        foreach (var difference in differences.Where(difference => !_differences.Contains(difference)))
            logger.Log(isFirst ? LogLevel.Warning : LogLevel.Information, "{Difference}", difference);
        if (differences.Length == 0 && _differences.Count > 0)
            logger.LogInformation("The addresses in the configuration of {Node} now match the stored members", options.Name);
        _differences = [.. differences];
    }

    private void LogWildcards()
    {
        if (options.Members.FirstOrDefault(member => member.Name == options.Name) is not { } configured) return;
        var advertised = view.Status.Self;
        LogWildcard("peer", configured.PeerAddress, advertised.PeerAddress, "peers.listen");
        LogWildcard("client", configured.ClientAddress, advertised.ClientAddress, "server.listen");
    }

    private void LogWildcard(string kind, string configured, string advertised, string listenKey)
    {
        if (!HostAndPort.IsWildcard(configured)) return;
        logger.LogWarning(
            "Other machines cannot connect to {Configured}, so {Node} advertises {Advertised}. "
            + "Set {Key} to the address that they should use, and put the wildcard in {ListenKey}",
            configured, options.Name, advertised.Length > 0 ? advertised : $"no {kind} address",
            $"cluster.members.{options.Name}.{kind}", listenKey);
    }

    private void LogDialAddresses()
    {
        if (options.PeerDialAddresses.Count == 0) return;
        logger.LogInformation(
            "{Node} connects to the addresses in peers.dial instead of the stored addresses: {Addresses}",
            options.Name, string.Join(", ", options.PeerDialAddresses.Select(pair => $"{pair.Key}={pair.Value}")));
        var names = view.Members.Select(member => member.Name).ToList();
        foreach (var unknown in options.PeerDialAddresses.Keys.Except(names))
            logger.LogWarning("peers.dial lists {Name}, but the members are {Members}", unknown, string.Join(", ", names));
    }

    private void LogNames(Membership stored)
    {
        // An initial member's file should list all members, so a missing name is a difference. The file of a node that joined later may
        // list only that node.
        var isInitialMember = options.Members.Count == view.FirstMembers.Count
            && options.Members.All(member => view.FirstMembers.Any(first => first.Name == member.Name));
        var names = stored.Members.Select(view.ToMemberInfo).Select(member => member.Name.Length > 0 ? member.Name : member.PeerAddress)
            .Order(StringComparer.Ordinal).ToList();
        var configured = options.Members.Select(member => member.Name).ToList();
        if (configured.All(names.Contains) && (!isInitialMember || names.Count == configured.Count)) return;
        logger.LogInformation(
            "The configuration of {Node} lists {Configured}, but the stored members are {Stored}. The stored membership takes precedence. "
            + "Keep the names in cluster.members as they are, and use `aq member add` or `aq member remove` to change the members",
            options.Name, string.Join(", ", configured), string.Join(", ", names));
    }

    private IEnumerable<string> FindDifferences(ClusterMember member)
    {
        var (stored, isSelf) = (view.ToMemberInfo(member), member.Id == self);
        var name = isSelf ? options.Name : view.FirstMembers.FirstOrDefault(first => first.Id == member.Id)?.Name ?? stored.Name;
        if (options.Members.FirstOrDefault(other => other.Name == name) is not { } configured) yield break;
        if (Differs(configured.PeerAddress, stored.PeerAddress))
            yield return Describe("peer", configured.PeerAddress, stored.PeerAddress,
                "Without peers.dial, members connect to the stored address");
        if (!(isSelf && options.ReportsClientAddress) && Differs(configured.ClientAddress, stored.ClientAddress))
            yield return Describe("client", configured.ClientAddress, stored.ClientAddress, "Clients are given the stored address");

        string Describe(string kind, string inFile, string inLog, string effect) =>
            $"The {kind} address of {name} is {inFile} in the configuration, but {inLog} in the stored members. {effect}. "
            + $"If the stored address is out of date, run `aq member update {stored.Name} --{kind} {inFile}` "
            + "(docs/operate/move-members.md). Otherwise, correct the configuration";
    }

    /// <summary>
    /// Returns whether two addresses are known to differ. A configured wildcard never differs, because it only says where the node listens,
    /// and the stored address may reach it through a port mapping.
    /// </summary>
    private static bool Differs(string configured, string stored) =>
        configured.Length > 0 && stored.Length > 0 && !HostAndPort.IsWildcard(configured) && !HostAndPort.Matches(configured, stored);
}
