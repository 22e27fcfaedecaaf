using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq member</c>: adds, removes, promotes and updates members. Raft's joint consensus lets one command change several members atomically
/// (see docs/operate/members.md).
/// </summary>
internal static class MemberCommand
{
    public static Command Build() => new DocumentedCommand(
        "member",
        "Changes the membership of a running cluster, or transfers leadership.",
        "aq member add n4=127.0.0.1:7104,127.0.0.1:2394",
        "aq run -c n4.conf --join 127.0.0.1:2391   # then start n4",
        "aq member remove n1",
        "aq member list -o json")
    {
        BuildAdd(), BuildRemove(), BuildPromote(), BuildUpdate(), MoveLeaderCommand.Build(),
        MembersCommand.Build("list", "aq member list"),
    };

    private static Command BuildAdd()
    {
        var added = MemberSyntax.NewMembers();
        var learner = new Option<bool>("--learner") { Description = "Add the members as learners, which do not vote until promoted." };
        return WithChangeAction(
            new(
                "add",
                "Adds one or more members to the cluster. Afterwards, start each new node with cluster.join set. The new members become "
                + "voters when all of them have caught up with the leader.",
                "aq member add n4=127.0.0.1:7104,127.0.0.1:2394",
                "aq member add n4=127.0.0.1:7104,127.0.0.1:2394 n5=127.0.0.1:7105,127.0.0.1:2395",
                "aq member add n4=127.0.0.1:7104,127.0.0.1:2394 --learner")
            {
                added, learner,
            },
            async (parsed, etcd) =>
            {
                var members = parsed.GetRequiredValue(added);
                var request = new MemberAddRequest
                {
                    Name = members[0].Name, PeerURLs = { members[0].PeerURL }, ClientURL = members[0].ClientURL,
                    IsLearner = parsed.GetValue(learner), Others = { members[1..] },
                };
                var response = await etcd.ChangeMembersAsync((node, options) => node.Cluster.MemberAddAsync(request, options));
                var names = members.Select(member => member.Name).ToHashSet();
                return new(
                    response.Members, [.. response.Members.Where(member => names.Contains(member.Name))], "added to",
                    response.Header.ClusterId);
            });
    }

    private static Command BuildRemove()
    {
        var removed = MemberSyntax.ExistingMembers();
        return WithChangeAction(
            new(
                "remove",
                "Removes one or more members in a single change. Stop their processes afterwards.",
                "aq member remove n4",
                "aq member remove n4 n5",
                "aq member remove 8e9e05c52164694d")
            {
                removed,
            },
            async (parsed, etcd) =>
            {
                var targets = await FindAsync(etcd, parsed.GetRequiredValue(removed));
                var request = new MemberRemoveRequest { ID = targets[0].ID, Others = { targets.Skip(1).Select(member => member.ID) } };
                var response = await etcd.ChangeMembersAsync((node, options) => node.Cluster.MemberRemoveAsync(request, options));
                return new(response.Members, targets, "removed from", response.Header.ClusterId);
            });
    }

    private static Command BuildPromote()
    {
        var promoted = MemberSyntax.ExistingMembers();
        return WithChangeAction(
            new("promote", "Promotes learners to voters after they have caught up.", "aq member promote n4") { promoted },
            async (parsed, etcd) =>
            {
                var voters = await FindAsync(etcd, parsed.GetRequiredValue(promoted));
                var request = new MemberPromoteRequest { ID = voters[0].ID, Others = { voters.Skip(1).Select(member => member.ID) } };
                var response = await etcd.ChangeMembersAsync((node, options) => node.Cluster.MemberPromoteAsync(request, options));
                return new(response.Members, voters, "promoted in", response.Header.ClusterId);
            });
    }

    private static Command BuildUpdate()
    {
        var moved = MemberSyntax.ExistingMember();
        var peer = MemberSyntax.Address("--peer", "The new peer address, to which other members connect.");
        var client = MemberSyntax.Address("--client", "The new client address.");
        var command = new DocumentedCommand(
            "update",
            "Changes the stored addresses of a member. Stop the member first, and start it with the new addresses afterwards.",
            "aq member update n4 --peer 10.0.0.4:7104",
            "aq member update n4 --client 10.0.0.4:2394")
        {
            moved, peer, client,
        };
        command.Validators.Add(result =>
        {
            if (result.GetResult(peer) is null && result.GetResult(client) is null) result.AddError("Pass --peer, --client or both.");
        });
        return WithChangeAction(command, async (parsed, etcd) =>
        {
            var members = await FindAsync(etcd, [parsed.GetRequiredValue(moved)]);
            var request = new MemberUpdateRequest
            {
                ID = members[0].ID, ClientURL = parsed.GetValue(client) is { } url ? MemberSyntax.ToUrl(url) : "",
            };
            if (parsed.GetValue(peer) is { } address) request.PeerURLs.Add(MemberSyntax.ToUrl(address));
            var response = await etcd.ChangeMembersAsync((node, options) => node.Cluster.MemberUpdateAsync(request, options));
            return new(response.Members, members, "updated in", response.Header.ClusterId);
        });
    }

    /// <summary>Finds the members to change. The read is linearizable because a node's local member list may be stale.</summary>
    private static async Task<IReadOnlyList<Member>> FindAsync(EtcdClient etcd, IReadOnlyList<string> words) =>
        MemberSyntax.Find((await etcd.MembersAsync(isLinearizable: true)).Members, words);

    private static Command WithChangeAction(DocumentedCommand command, Func<ParseResult, EtcdClient, Task<ChangeResult>> change) =>
        command.WithClient(async (parsed, client) =>
        {
            var result = await change(parsed, client.Etcd);
            if (client.Format != OutputFormat.Simple)
            {
                MemberOutput.Print(result.Members, client.Format);
            }
            else
            {
                foreach (var member in result.AffectedMembers)
                    Console.WriteLine($"Member {Show.Id(member.ID)} {result.Verb} cluster {Show.Id(result.ClusterId)}");
            }
        });

    private sealed record ChangeResult(IEnumerable<Member> Members, IEnumerable<Member> AffectedMembers, string Verb, ulong ClusterId);
}
