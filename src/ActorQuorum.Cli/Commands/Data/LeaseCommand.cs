using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary><c>lease</c>: grants, renews, shows and revokes leases. The plain output is the same as etcdctl's.</summary>
internal static class LeaseCommand
{
    private const int KeepAlivesPerTtl = 3;

    public static Command Build() => new DocumentedCommand(
        "lease",
        "Manages leases, which give keys a time to live (TTL). When a lease gets no keep-alive within its TTL, it expires and its keys are "
        + "deleted.",
        "aq lease grant 60s",
        "aq put host/a 10.0.0.1 --lease 32695410dcc0ca06",
        "aq lease keep-alive 32695410dcc0ca06",
        "aq lease show 32695410dcc0ca06",
        "aq lease list")
    {
        BuildGrant(), BuildRevoke(), BuildKeepAlive(), BuildList(), BuildShow(),
    };

    private static Command BuildGrant()
    {
        var time = LeaseSyntax.TimeToLive();
        var id = LeaseSyntax.Option("--id", "The ID of the new lease, in hexadecimal. By default, the node chooses one.");
        return WithAction(
            new(
                "grant",
                "Creates a lease with a TTL, and prints its ID.",
                "aq lease grant 60s",
                "aq lease grant 10m --id a1",
                "aq lease grant 60s -o json") { time, id },
            async (parsed, etcd) =>
            {
                var request = new LeaseGrantRequest { TTL = parsed.GetRequiredValue(time), ID = parsed.GetValue(id) ?? 0 };
                var lease = await etcd.CallAsync((node, options) => node.Lease.LeaseGrantAsync(request, options), isWrite: true);
                return new(lease.ID, lease.TTL) { Plain = $"lease {LeaseSyntax.FormatId(lease.ID)} granted with TTL({lease.TTL}s)" };
            });
    }

    private static Command BuildRevoke()
    {
        var id = LeaseSyntax.Id();
        return WithAction(
            new("revoke", "Revokes a lease and deletes its keys.", "aq lease revoke 32695410dcc0ca06") { id },
            async (parsed, etcd) =>
            {
                var lease = parsed.GetRequiredValue(id);
                await etcd.CallAsync((node, options) => node.Lease.LeaseRevokeAsync(new() { ID = lease }, options), isWrite: true);
                return new(lease) { Plain = $"lease {LeaseSyntax.FormatId(lease)} revoked" };
            });
    }

    private static Command BuildKeepAlive()
    {
        var id = LeaseSyntax.Id();
        var once = new Option<bool>("--once") { Description = "Renew the lease once and exit." };
        var command = new DocumentedCommand(
            "keep-alive",
            "Keeps a lease alive until you stop the command or the lease expires.",
            "aq lease keep-alive 32695410dcc0ca06",
            "aq lease keep-alive 32695410dcc0ca06 --once")
        {
            id, once,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var lease = parsed.GetRequiredValue(id);
            while (true)
            {
                // Create a client for each renewal, because a client's timeout starts at its construction.
                using var etcd = client.Options.Connect(parsed);
                var renewed = await etcd.LeaseKeepAliveAsync(lease);
                if (renewed.TTL <= 0)
                    throw new CommandFailedException($"lease {LeaseSyntax.FormatId(lease)} expired or revoked.");
                new LeaseOutput(lease, renewed.TTL) { Plain = $"lease {LeaseSyntax.FormatId(lease)} keepalived with TTL({renewed.TTL})" }
                    .Print(client.Format);
                if (parsed.GetValue(once)) return;

                // The cap keeps the delay within what a timer supports.
                await Task.Delay(TimeSpan.FromSeconds(Math.Min((double)renewed.TTL / KeepAlivesPerTtl, int.MaxValue / 1000)), client.Stop);
            }
        });
    }

    private static Command BuildList()
    {
        var command = new DocumentedCommand("list", "Lists the IDs of all leases.", "aq lease list", "aq lease list -o json");
        return command.WithClient(async (_, client) =>
        {
            var leases = await client.Etcd.CallAsync((node, options) => node.Lease.LeaseLeasesAsync(new(), options), isWrite: false);
            LeaseOutput.Print([.. leases.Leases.Select(lease => lease.ID)], client.Format);
        });
    }

    private static Command BuildShow()
    {
        var id = LeaseSyntax.Id();
        var keys = new Option<bool>("--keys") { Description = "Also print the keys that are attached to the lease." };
        var command = new DocumentedCommand(
            "show", "Shows the remaining TTL of a lease.", "aq lease show 32695410dcc0ca06", "aq lease show 32695410dcc0ca06 --keys")
        {
            id, keys,
        };
        command.Aliases.Add("timetolive");
        return WithAction(command, async (parsed, etcd) =>
        {
            var request = new LeaseTimeToLiveRequest { ID = parsed.GetRequiredValue(id), Keys = parsed.GetValue(keys) };
            var lease = await etcd.CallAsync((node, options) => node.Lease.LeaseTimeToLiveAsync(request, options), isWrite: false);
            var name = LeaseSyntax.FormatId(lease.ID);
            if (lease.TTL < 0) return new(lease.ID) { Plain = $"lease {name} already expired" };
            var attached = request.Keys
                ? $", attached keys([{string.Join(' ', lease.Keys.Select(key => PairTable.Text(key)))}])"
                : "";
            return new(lease.ID, lease.GrantedTTL, lease.TTL)
            {
                Keys = request.Keys ? lease.Keys : null,
                Plain = $"lease {name} granted with TTL({lease.GrantedTTL}s), remaining({lease.TTL}s){attached}",
            };
        });
    }

    private static Command WithAction(DocumentedCommand command, Func<ParseResult, EtcdClient, Task<LeaseOutput>> call) =>
        command.WithClient(async (parsed, client) => (await call(parsed, client.Etcd)).Print(client.Format));
}
