using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary><c>aq members</c>, also available as <c>aq member list</c>: prints the cluster's members and their addresses.</summary>
internal static class MembersCommand
{
    public static Command Build() => Build("members", "aq members");

    public static Command Build(string name, string commandLine)
    {
        var command = new DocumentedCommand(
            name,
            "Lists the cluster's members and their addresses.",
            commandLine,
            $"{commandLine} -o json",
            $"{commandLine} --endpoints 127.0.0.1:2392");
        return command.WithClient(async (_, client) =>
        {
            MemberOutput.Print((await client.Etcd.MembersAsync()).Members, client.Format);
        }, OutputFormat.Table);
    }
}
