using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Cli.Transactions;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary><c>aq txn</c>: reads a transaction in etcdctl's syntax from a file or standard input, and executes it.</summary>
internal static class TxnCommand
{
    public static Command Build()
    {
        var file = new OptionalArgument("FILE", "A file with the transaction [default: standard input].");
        var interactive = new Option<bool>("--interactive", "-i")
        {
            Description = "Prompt for each part, even if standard input is not a terminal.",
        };
        var command = new DocumentedCommand(
            "txn",
            "Runs an atomic transaction, such as a compare-and-swap. The transaction executes its success requests if all comparisons are "
            + "true, and its failure requests otherwise.",
            "aq txn            # prompts for each part",
            "aq txn transfer.txt",
            "printf 'version(\"lock\") = \"0\"\\n\\nput lock me\\n\\nget lock\\n' | aq txn")
        {
            Details =
            [
                "The syntax is that of etcdctl: three parts, separated by blank lines. Trailing parts are optional.",
                "  comparisons        TARGET(\"KEY\") SIGN \"OPERAND\"",
                "                     TARGET is value, version, create, mod or lease. SIGN is =, !=, < or >.",
                "  success requests   put, get or del as on the command line, executed if all comparisons are true",
                "  failure requests   put, get or del, executed otherwise",
                "Quote text that contains spaces. Double quotes allow the escapes \\n \\t \\r \\\" \\\\ \\xNN and \\uNNNN.",
                "Single quotes allow no escapes.",
            ],
        };
        command.Add(file);
        command.Add(interactive);
        return command.WithNamespace(async (parsed, client, keys) =>
        {
            var txn = Read(parsed.GetValue(file), parsed.GetValue(interactive), keys);

            var response = await client.Etcd.CallAsync((node, options) => node.KV.TxnAsync(txn, options), isWrite: HasWrites(txn));
            new KeyOutput(client.Format, keys).Print(response);
        });
    }

    private static TxnRequest Read(string? path, bool isInteractive, Keyspace keys)
    {
        using var input = TextInput.Open("the transaction", path, TxnScript.MaxBytes);

        // Prompts go to standard error, so that standard output contains only the result.
        var isTyped = path is null && (isInteractive || !Console.IsInputRedirected);
        return new TxnScript(input, keys, isTyped ? Console.Error : null).Read();
    }

    private static bool HasWrites(TxnRequest txn) =>
        txn.Success.Concat(txn.Failure).Any(request => request.RequestCase != RequestOp.RequestOneofCase.RequestRange);
}
