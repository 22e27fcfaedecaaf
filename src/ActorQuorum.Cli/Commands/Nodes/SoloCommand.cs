using System.CommandLine;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Offline;
using ActorQuorum.Configuration;
using ActorQuorum.Core.Clusters;
using ActorQuorum.Node.Instances;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Cli.Commands.Nodes;

/// <summary>
/// <c>aq solo</c> and <c>aq recover</c>, which turn a stopped or running node into a new single-node cluster with the data it has, like
/// etcd's <c>--force-new-cluster</c>. <c>solo</c> creates a fork beside the old cluster. <c>recover</c> creates a replacement after the
/// permanent loss of a majority, and fails if the old cluster still has a quorum.
/// </summary>
internal sealed class SoloCommand
{
    private readonly OfflineNode _node = new();
    private readonly DiscardOptions _discardOptions = new();

    public static Command Build() => new SoloCommand().Attach(
        new DocumentedCommand(
            "solo",
            "Separates a node from its cluster as a single-node cluster (a fork). The node can be stopped or "
            + "running, and does not need the consent of the other members. It keeps its data, and gets a new cluster ID, a higher term "
            + "and a higher revision. The old cluster continues without it, and keeps its clients.",
            "aq solo -c config/n1.conf",
            "aq solo -c config/cluster.conf -n n2 --yes"),
        _ => ClusterIntent.Fork);

    public static Command BuildRecover()
    {
        var replace = new Option<bool>("--replace") { Description = "On a fork, also replace the cluster that the fork left." };
        var command = new DocumentedCommand(
            "recover",
            "Replaces a cluster with one of its nodes after the PERMANENT loss of a majority. The node can be stopped or running. Clients "
            + "switch to it, and old members that return stop. Writes that reached only the lost nodes cannot be recovered.",
            "aq recover -c config/n1.conf",
            "aq recover -c config/cluster.conf -n n2 --yes") { replace };
        return new SoloCommand().Attach(command, parsed => parsed.GetValue(replace) ? ClusterIntent.Replace : ClusterIntent.Recover);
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

    private static string GetWarning(string name, ClusterIntent intent, long lastIndex, long lastTerm) => intent == ClusterIntent.Fork
        ? $"{name} will leave its cluster permanently. It continues alone with its log entries up to {lastIndex}, beside the other "
            + "members. Take it out of load balancers and the endpoints of etcd's clients first. If the other members are permanently "
            + "lost, use `aq recover` instead."
        : $"""
            WARNING. This creates a new cluster from the data on {name} alone. Continue only if a majority of the members is
            permanently lost. Run this command on each surviving node and answer no. Choose the node whose last entry has the
            highest term (here {lastTerm}). If several have that term, choose the highest index (here {lastIndex}).
            Any other node may lack acknowledged writes.
            """;

    private DocumentedCommand Attach(DocumentedCommand command, Func<ParseResult, ClusterIntent> getIntent)
    {
        command.Add(_node);
        command.Add(_discardOptions);
        command.SetAction(async (parsed, _) =>
        {
            var options = _node.LoadOptions(parsed);
            try
            {
                ChangeStoppedNode(parsed, options, getIntent(parsed));
            }
            catch (DataDirectoryException e) when (e.IsInUse)
            {
                if (_discardOptions.IsUsed(parsed))
                {
                    throw CommandFailedException.Usage(
                        $"{options.Name} is running. Run `aq {command.Name}` without discarding keys, and then `aq give-up`.");
                }

                using var running = new RunningNode(options, e);
                await ChangeRunningNodeAsync(parsed, running, getIntent(parsed));
            }
        });
        return command;
    }

    private void ChangeStoppedNode(ParseResult parsed, NodeOptions options, ClusterIntent intent)
    {
        using var store = OfflineNode.OpenStore(options);
        var state = store.Read().CheckIndex();
        PrintLogState(state.LastIndex, state.LastTerm, state.CommittedIndex, state.CommittedIndex == 0
            ? "nothing: the node has no snapshot yet"
            : $"up to entry {state.CommittedIndex}, revision {state.Snapshot.Revision}: committed, according to the newest snapshot");
        var source = store.GetLineage(state);
        OfflineNode.ThrowIfServing(options, source, intent, state.Durable.LatestMembership(), ReplacementGuard.RecoveryAdvice);
        var lost = _discardOptions.Choose(parsed, state, options.Name);
        OfflineNode.WarnAboutClock(new(DateTimeOffset.UtcNow));
        _node.Confirm(parsed, GetWarning(options.Name, intent, state.LastIndex, state.LastTerm));
        var identity = store.MakeSolo(state, OfflineNode.NewIncarnation, QuorumNode.NewId, DateTimeOffset.UtcNow, lost, intent);

        // The key index was corrupt, and was rebuilt from the keys that could still be read.
        if (state.Salvage is { } salvage)
            Console.WriteLine($"The new index has {salvage.KeptKeys} keys, and no history before revision {state.Snapshot.Revision}.");
        if (lost.Count > 0)
            Console.WriteLine("When it starts, the node deletes the keys whose current value is corrupt, and compacts the history.");
        OfflineNode.PrintKind(source.YieldsFork(intent));
        Console.WriteLine(
            $"{options.Name} now forms cluster {identity.ClusterId:x16} alone. "
            + "Start it with the same configuration, and then add members.");
        OfflineNode.AdviseJoin(options);
    }

    private async Task ChangeRunningNodeAsync(ParseResult parsed, RunningNode running, ClusterIntent intent)
    {
        var dump = await running.GetDumpAsync();
        PrintLogState(
            dump.LastIndex, dump.LastTerm, dump.CommitIndex,
            $"up to entry {dump.CommitIndex}: committed, according to the running node");
        _node.Confirm(parsed, GetWarning(dump.Name, intent, dump.LastIndex, dump.LastTerm));
        var response = await running.MakeSoloAsync(intent);
        OfflineNode.PrintKind(response.IsFork);
        Console.WriteLine(
            $"{dump.Name} now forms cluster {response.Header.ClusterId:x16} alone, in term {response.Header.RaftTerm} or later. "
            + "It is still running. You can add members now.");
    }
}
