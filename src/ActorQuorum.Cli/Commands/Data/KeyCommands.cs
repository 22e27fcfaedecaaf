using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary>
/// Builds <c>aq put</c>, <c>aq get</c>, <c>aq del</c> and <c>aq compact</c>. Their plain output is the same as etcdctl's.
/// </summary>
internal static class KeyCommands
{
    public static Command BuildPut()
    {
        var syntax = new PutSyntax();
        var command = new DocumentedCommand(
            "put",
            "Sets the value of a key. The command prints OK when a majority of the nodes has written the change to disk.",
            "aq put greeting hello",
            "aq put greeting hello --namespace shop",
            "aq put settings --file settings.json",
            "date | aq put today --file -",
            "aq put --endpoints 127.0.0.1:2391 balance -- -5")
        {
            syntax,
        };
        return command.WithNamespace(async (parsed, client, keys) =>
        {
            var request = syntax.Read(parsed, keys);
            new KeyOutput(client.Format, keys).Print(await client.Etcd.PutAsync(request));
        });
    }

    public static Command BuildGet()
    {
        var valueOnly = new Option<bool>("--print-value-only") { Description = "Print only the values (with the simple output format)." };
        var syntax = new RangeSyntax();
        var command = new DocumentedCommand(
            "get",
            "Reads a key or a range of keys. The command prints each key on one line and its value on the next. Reads are linearizable by "
            + "default, so the result includes all acknowledged writes.",
            "aq get greeting",
            "aq get greeting --print-value-only",
            "aq get user/ --prefix -o table",
            "aq get user/ --prefix --sort-by modify --order descend --limit 10",
            "aq get \"\" --prefix --namespace shop",
            "aq get greeting --rev 7 -o json",
            "aq get greeting --serializable --endpoints 127.0.0.1:2392")
        {
            syntax, valueOnly,
        };
        return command.WithNamespace(async (parsed, client, keys) =>
        {
            var request = syntax.Read(parsed, keys);
            var response = await client.Etcd.GetAsync(request);
            new KeyOutput(client.Format, keys).Print(response, request.CountOnly, parsed.GetValue(valueOnly));
        });
    }

    public static Command BuildDelete()
    {
        var syntax = new DeleteSyntax();
        var command = new DocumentedCommand(
            "del",
            "Deletes a key or a range of keys, and prints how many were deleted.",
            "aq del greeting",
            "aq del user/ --prefix --prev-kv",
            "aq del \"\" --prefix --namespace shop")
        {
            syntax,
        };
        return command.WithNamespace(async (parsed, client, keys) =>
        {
            var request = syntax.Read(parsed, keys);
            var response = await client.Etcd.CallAsync((node, options) => node.KV.DeleteRangeAsync(request, options), isWrite: true);
            new KeyOutput(client.Format, keys).Print(response);
        });
    }

    public static Command BuildCompact()
    {
        var revision = new Argument<long>("REVISION") { Description = "The oldest revision that remains readable." };
        var physical = new Option<bool>("--physical") { Description = "Accepted for compatibility with etcdctl, but has no effect." };
        var command = new DocumentedCommand(
            "compact",
            "Compacts the store by discarding the history before a revision. Current values are kept.",
            "aq compact 1000",
            "aq compact 1000 --physical")
        {
            revision, physical,
        };
        command.Aliases.Add("compaction");
        return command.WithClient(async (parsed, client) =>
        {
            var request = new CompactionRequest { Revision = parsed.GetRequiredValue(revision), Physical = parsed.GetValue(physical) };
            var response = await client.Etcd.CallAsync((node, options) => node.KV.CompactAsync(request, options), isWrite: true);
            new KeyOutput(client.Format, Keyspace.Default).Print(response, request.Revision);
        });
    }
}
