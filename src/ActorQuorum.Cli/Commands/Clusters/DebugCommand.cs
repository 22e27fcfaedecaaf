using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Debugging;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary><c>aq debug</c>: fetches a dump of the internal state of one member or of all members, and prints it.</summary>
internal static class DebugCommand
{
    public static Command Build()
    {
        var node = new OptionalArgument("NODE", "The name or ID of a member, or the client address (host:port) of any node.");
        var all = new Option<bool>("--all") { Description = "Show all members, side by side." };
        var command = new DocumentedCommand(
            "debug",
            "Shows the internal state of a node, such as its log, followers and queues. The command also works when the cluster has no "
            + "quorum.",
            "aq debug n1",
            "aq debug 127.0.0.1:2392",
            "aq debug --all",
            "aq debug --all -o simple | grep durable",
            "aq debug n1 -o json")
        {
            node, all,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var hasNode = parsed.GetValue(node) is not null;
            if (hasNode == parsed.GetValue(all))
                throw CommandFailedException.Usage("pass either a NODE (its name, ID or client address) or --all, not both.");
            var targets = await FindTargetsAsync(client.Etcd, parsed.GetValue(node));
            var dumps = await Task.WhenAll(targets.Select(target => GetDumpAsync(client.Etcd, target)));
            DumpOutput.Print(dumps, client.Format);
            return GetExitCode(dumps);
        }, OutputFormat.Table);
    }

    private static async Task<MemberDump[]> FindTargetsAsync(EtcdClient etcd, string? node)
    {
        if (node is not null && EndpointAddress.Parse(node) is { } address) return [new("", address)];
        var members = (await etcd.MembersAsync()).Members.OrderBy(member => member.Name, StringComparer.Ordinal).ToArray();
        if (node is null) return [.. members.Select(ToTarget)];
        var match = members.FirstOrDefault(member => member.Name == node || member.HasId(node));
        return match is not null
            ? [ToTarget(match)]
            : throw new CommandFailedException(
                $"'{node}' is not a member; the members are {string.Join(", ", members.Select(member => member.Name))}.");
    }

    private static MemberDump ToTarget(Member member) => new(
        member.Name,
        EndpointAddress.Parse(member.ClientURLs.FirstOrDefault() ?? "")
            ?? throw new CommandFailedException($"{member.Name} has no valid client address (http://host:port)."));

    private static async Task<MemberDump> GetDumpAsync(EtcdClient etcd, MemberDump target)
    {
        using var endpoint = etcd.Open(target.Address);
        try
        {
            return target with { Dump = await etcd.DumpAsync(endpoint) };
        }
        catch (CallFailedException e)
        {
            var found = e.Failure == CallFailure.WrongEndpoint ? await FindDumpAsync(etcd, target) : null;
            return found ?? target with { Reason = e.Message };
        }
    }

    /// <summary>
    /// Tries each configured endpoint until the target member responds. This finds a member that serves dumps only at its admin
    /// address, which is not in the member list.
    /// </summary>
    private static async Task<MemberDump?> FindDumpAsync(EtcdClient etcd, MemberDump target)
    {
        foreach (var endpoint in etcd.Endpoints)
        {
            try
            {
                var dump = await etcd.DumpAsync(endpoint);
                if (dump.Name == target.MemberName) return target with { Address = endpoint.Address, Dump = dump };
            }
            catch (CallFailedException)
            {
                // The caller reports the error from the member's client address instead.
            }
        }

        return null;
    }

    private static int GetExitCode(MemberDump[] dumps)
    {
        if (dumps.Any(dump => dump.Dump is not null)) return ExitCode.Ok;
        return dumps is [var only]
            ? throw new CommandFailedException($"{only.Address}: {only.Reason}. Is this an ActorQuorum node? Check with `aq status`.")
            : ExitCode.NoQuorum;
    }
}
