using System.CommandLine;
using System.Globalization;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Etcd;
using ActorQuorum.Joining;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq solo</c> and <c>aq recover</c>, which turn a node into a new single-node cluster with the data it has, like etcd's
/// <c>--force-new-cluster</c>. <c>solo</c> splits a stopped or running node off its cluster. <c>recover</c> is for the permanent loss of a
/// majority, and fails if the old cluster still has a quorum.
/// </summary>
internal static class SoloCommand
{
    public static Command Build()
    {
        var (node, discardOptions) = (new OfflineNode(), new DiscardOptions());
        var command = new DocumentedCommand(
            "solo",
            "Detaches a node from its cluster, and makes it a single-node cluster. The node can be stopped or running, and does not need "
            + "the consent of the other members. It keeps its data, and gets a new cluster ID, a higher term and a higher revision. The "
            + "old cluster continues without it.",
            "aq solo -c config/n1.conf",
            "aq solo -c config/cluster.conf -n n2 --yes");
        node.AddTo(command);
        discardOptions.AddTo(command);
        command.SetAction((parsed, _) =>
        {
            var options = node.LoadOptions(parsed);
            string Warning(long lastIndex) =>
                $"{options.Name} will leave its cluster permanently. "
                + $"It continues alone with its log entries up to {lastIndex}. If the cluster has a quorum or has removed it, the other "
                + "members continue without it. Otherwise this is a recovery, and they must stay stopped.";
            return OfflineNode.RunAsync(
                () => MakeSolo(node, discardOptions, parsed, options, state => Warning(state.LastIndex)),
                inUse => discardOptions.IsUsed(parsed)
                    ? throw new CommandFailedException(
                        ExitCode.Usage, $"{options.Name} is running. Run `aq solo` without discarding keys, and then `aq give-up`.")
                    : MakeSoloAsync(node, parsed, new(options, inUse), Warning));
        });
        return command;
    }

    public static Command BuildRecover()
    {
        var (node, discardOptions) = (new OfflineNode(), new DiscardOptions());
        var command = new DocumentedCommand(
            "recover",
            "Rebuilds a cluster from one node after the PERMANENT loss of a majority. The surviving node must be stopped. Writes that "
            + "reached only the lost nodes cannot be recovered.",
            "aq recover -c config/n1.conf",
            "aq recover -c config/cluster.conf -n n2 --yes");
        node.AddTo(command);
        discardOptions.AddTo(command);
        command.SetAction(parsed =>
        {
            var options = node.LoadOptions(parsed);
            return OfflineNode.Run(() => MakeSolo(node, discardOptions, parsed, options, state =>
                $"""
                WARNING. This creates a new cluster from the data on {options.Name} alone. Continue only if a majority of the members is
                permanently lost. Run this command on each surviving node and answer no. Choose the node whose last entry has the
                highest term (here {state.LastTerm}). If several have that term, choose the highest index (here {state.LastIndex}).
                Any other node may lack acknowledged writes. You must reset all other surviving nodes before you start them again.
                """, isRecovery: true));
        });
        return command;
    }

    private static int MakeSolo(
        OfflineNode node, DiscardOptions discardOptions, ParseResult parsed, NodeOptions options,
        Func<OfflineNodeStore.StoredState, string> warning,
        bool isRecovery = false)
    {
        using var store = OfflineNode.OpenStore(options);
        var state = store.Read().CheckIndex();
        PrintLogState(state.LastIndex, state.LastTerm, state.CommittedIndex, state.CommittedIndex == 0
            ? "nothing: the node has no snapshot yet"
            : $"up to entry {state.CommittedIndex}, revision {state.Snapshot.Revision}: committed, according to the newest snapshot");
        var membership = state.Durable.LatestMembership();
        var others = membership.Members.Where(member => member.Id != store.Identity.Member).ToArray();
        var addresses = others.Select(member => member.Contact.ClientAddress);
        var clusters = ServingCluster.FindAsync(options, addresses, tls: null, CancellationToken.None).GetAwaiter().GetResult();
        if (isRecovery) ThrowIfClusterIsServing(options, store.Identity, [.. others.Select(member => member.Id)], clusters);
        var lost = discardOptions.Choose(parsed, state, options.Name);
        OfflineNode.WarnAboutClock(new(DateTimeOffset.UtcNow));
        node.Confirm(parsed, warning(state));

        // The new cluster ID carries a flag that says whether the node split off from a cluster that is still serving, so that other
        // members and clients do not mistake it for that cluster's successor. If the node has no other members to ask, aq solo keeps the
        // flag of its current ID, and aq recover clears it. The cluster of a removed node has continued without it, even if it cannot be
        // reached now.
        var oldId = store.Identity.ClusterId;
        var isSplitOff = clusters.Any(cluster => cluster.Id == oldId) || (!isRecovery && WasRemovedOrSplitOff());
        ulong NewClusterId() => isSplitOff ? SoloClusterId.From(OfflineNode.NewClusterId()) : OfflineNode.NewClusterId();
        var identity = store.MakeSolo(state, OfflineNode.NewIncarnation, NewClusterId, DateTimeOffset.UtcNow, lost);

        // The key index was corrupt, and was rebuilt from the keys that could still be read.
        if (state.Salvage is { } salvage)
            Console.WriteLine($"The new index has {salvage.KeptKeys} keys, and no history before revision {state.Snapshot.Revision}.");
        if (lost.Count > 0)
            Console.WriteLine("When it starts, the node deletes the keys whose current value is corrupt, and compacts the history.");
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{options.Name} now forms cluster {identity.ClusterId:x16} alone. "
            + $"Start it with the same configuration, and then add members."));
        OfflineNode.AdviseJoin(options);
        return ExitCode.Ok;

        bool WasRemovedOrSplitOff()
        {
            if (store.HasRemovalMarker) return true;
            if (others.Length == 0) return SoloClusterId.Matches(oldId);
            if (membership.Find(store.Identity.Member) is not { } member) return true;
            var self = new MemberInfo(member.Id, options.Name, member.Contact.PeerAddress, member.Contact.ClientAddress);
            var check = ServingCluster.HasRemovedAsync(options, addresses, oldId, self, (state.LastTerm, state.LastIndex));
            return check.GetAwaiter().GetResult();
        }
    }

    /// <summary>
    /// Rejects a recovery if one of the other members serves in this node's own cluster, which therefore still has a quorum, or in a
    /// cluster that was rebuilt from one of those members.
    /// </summary>
    private static void ThrowIfClusterIsServing(NodeOptions options, IdentityFile identity, MemberId[] others, ServingCluster[] clusters)
    {
        foreach (var cluster in clusters)
        {
            var isOwn = cluster.Id == identity.ClusterId;
            if (!isOwn && !(cluster.IsRebuilt && others.Any(cluster.HasMember))) continue;
            var reason = isOwn
                ? $"its cluster still has a quorum at {cluster.Address}. Start the node, or stop the other members first."
                : $"the member at {cluster.Address} was already {(cluster.IsSplitOff ? "split off" : "restored or recovered")}. "
                    + "If that cluster has the data that you need, move this node's data directory away, and add the node there.";
            throw new CommandFailedException(
                ExitCode.Failed, $"{options.Name} was not recovered, because {reason} To create a second cluster, use `aq solo`.");
        }
    }

    private static async Task<int> MakeSoloAsync(OfflineNode node, ParseResult parsed, RunningNode running, Func<long, string> warning)
    {
        using var connection = running;
        var dump = await running.GetDumpAsync();
        PrintLogState(
            dump.LastIndex, dump.LastTerm, dump.CommitIndex,
            $"up to entry {dump.CommitIndex}: committed, according to the running node");
        node.Confirm(parsed, warning(dump.LastIndex));
        var response = await running.MakeSoloAsync();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{dump.Name} now forms cluster {response.Header.ClusterId:x16} alone, in term {response.Header.RaftTerm} or later. "
            + $"It is still running. You can add members now."));
        return ExitCode.Ok;
    }

    /// <summary>
    /// Prints which entries are known to be committed. The node's current term is left out, because it says nothing about the log.
    /// </summary>
    private static void PrintLogState(long lastIndex, long lastTerm, long committed, string certain)
    {
        Console.WriteLine($"has       entries up to index {lastIndex}; the last entry has term {lastTerm}");
        Console.WriteLine($"certain   {certain}");
        Console.WriteLine(lastIndex > committed
            ? $"uncertain entries {committed + 1} to {lastIndex}: they are kept, but may not have been committed"
            : "uncertain none of its entries");
        Console.WriteLine($"lost      entries from {lastIndex + 1} on, if there are any, even acknowledged ones that only lost nodes have");
    }
}
