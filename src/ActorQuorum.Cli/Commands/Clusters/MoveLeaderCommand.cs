using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq member move-leader</c>: transfers leadership with etcd's MoveLeader call. Only the leader accepts that call, so the command first
/// finds the leader among the endpoints.
/// </summary>
internal static class MoveLeaderCommand
{
    public static Command Build()
    {
        var command = new DocumentedCommand(
            "move-leader", "Transfers leadership to a member. The endpoints must include the current leader.", "aq member move-leader n2");
        return command.WithArgument(MemberSyntax.ExistingMember(), async (successor, client) =>
        {
            var members = (await client.Etcd.MembersAsync(isLinearizable: true)).Members;
            var target = MemberSyntax.Find(members, [successor])[0];
            var leader = await FindLeaderAsync(client.Etcd, members);
            try
            {
                await leader.CallAsync(
                    (node, options) => node.Maintenance.MoveLeaderAsync(new() { TargetID = target.ID }, options), client.Timeout);
            }
            catch (CallFailedException e)
            {
                throw new CommandFailedException($"{leader.Address}: {e.Message}. `aq status` shows the leader.", e);
            }

            if (client.Format == OutputFormat.Simple) Console.WriteLine($"Member {Show.Id(target.ID)} is the leader");
            else MemberOutput.Print([target], client.Format);
        });
    }

    private static async Task<Endpoint> FindLeaderAsync(EtcdClient etcd, IEnumerable<Member> members)
    {
        var hint = "";
        await foreach (var statusCall in Task.WhenEach(
            etcd.Endpoints.Select(async endpoint => (endpoint, await etcd.StatusAsync(endpoint)))))
        {
            if (!statusCall.IsCompletedSuccessfully) continue;
            var (endpoint, status) = await statusCall;
            if (status.IsLeader) return endpoint;
            if (members.FirstOrDefault(member => member.ID == status.Leader) is { ClientURLs: [var url, ..] } leader)
                hint = $" The leader is {leader.Name}: pass --endpoints {url}.";
        }

        throw new CommandFailedException($"none of the endpoints is the leader.{hint}");
    }
}
