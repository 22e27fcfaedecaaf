using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using Google.Protobuf;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary>
/// <c>aq elect</c>: campaigns in or observes a leader election among clients, like <c>etcdctl elect</c>. This is unrelated to the cluster's
/// own Raft election.
/// </summary>
internal static class ElectCommand
{
    public static Command Build()
    {
        var name = new Argument<string>("NAME") { Description = "The name of the election." };
        var value = new OptionalArgument("VALUE", "The value that other clients see while this process is the leader.");
        var session = new SessionOptions();
        var namespaceOption = new NamespaceOption();
        var command = new DocumentedCommand(
            "elect",
            "Campaigns in a leader election among clients, or observes the election. With VALUE, the command prints its key and VALUE when "
            + "it is elected, and remains the leader until you press Ctrl-C. Without VALUE, it prints each new leader.",
            "aq elect scheduler host7:9000",
            "aq elect scheduler")
        {
            name, value, session, namespaceOption,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var keys = namespaceOption.GetValue(parsed);
            var election = parsed.GetRequiredValue(name);
            var output = new KeyOutput(client.Format, keys);
            if (parsed.GetValue(value) is not { } proposal)
            {
                await ObserveAsync(client.Etcd, keys.ToStoredKey(election), output, client.Stop);
                return ExitCode.Ok;
            }

            await using var candidate = session.Create(parsed, client.Options, $"the election {election}", proposal);
            var key = await candidate.AcquireAsync(keys, election, Timeout.InfiniteTimeSpan);
            if (key is null) return ExitCode.Failed;
            output.Print(key);
            await candidate.HoldAsync();
            return ExitCode.Ok;
        });
    }

    private static Task ObserveAsync(EtcdClient etcd, ByteString name, KeyOutput output, CancellationToken stop)
    {
        KeyValue? last = null;
        var request = new LeaderRequest { Name = name };
        return etcd.FollowAsync((node, options) => node.Election.Observe(request, options), response =>
        {
            // Skip the leader that was printed last, because a new stream repeats it after a failover. Also skip keys that share the
            // election's prefix but are not candidates.
            if (response.Kv.Equals(last) || !LockWaiterKey.Matches(name, response.Kv)) return;
            last = response.Kv;
            output.Print(new RangeResponse { Header = response.Header, Kvs = { response.Kv }, Count = 1 });
        }, stop);
    }
}
