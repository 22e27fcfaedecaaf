using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Cli.Transactions;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Data;

internal static class TxnCommand
{
    public static Command Build()
    {
        var file = new Argument<string?>("FILE")
        {
            Description = "A file with the transaction [default: standard input].", Arity = ArgumentArity.ZeroOrOne,
        };
        var interactive = new Option<bool>("--interactive", "-i")
        {
            Description = "Prompt for each part, even if standard input is not a terminal.",
        };
        var (space, client) = (new NamespaceOption(), new ClientOptions(OutputFormat.Simple));
        var command = new DocumentedCommand(
            "txn",
            "Atomically executes the success requests if all comparisons are true, and the failure requests otherwise.",
            "aq txn            # prompts for each part",
            "aq txn transfer.txt",
            "printf 'version(\"lock\") = \"0\"\\n\\nput lock me\\n\\nget lock\\n' | aq txn")
        {
            Details =
            [
                "The language is the same as etcdctl's. It has three parts, separated by blank lines. Trailing parts may be omitted:",
                "  compares    TARGET(\"KEY\") SIGN \"OPERAND\"    TARGET: value, version, create, mod, lease; SIGN: = != < >",
                "  requests    put, get, del as on the command line, executed if all comparisons are true",
                "  requests    the same, executed otherwise",
                "Wrap text with spaces in \"...\", which allows \\n \\t \\r \\\" \\\\ \\xNN \\uNNNN, or in '...', which allows no escapes.",
            ],
        };
        command.Add(file);
        command.Add(interactive);
        space.AddTo(command);
        client.AddTo(command);
        command.SetAction(async (parsed, _) =>
        {
            var keys = space.GetValue(parsed);
            var txn = Read(parsed.GetValue(file), parsed.GetValue(interactive), keys);

            // Connect after reading, so that time spent typing does not count against the timeout.
            using var etcd = client.Connect(parsed);
            return new KeyOutput(client.Format(parsed), keys).Print(await etcd.TxnAsync(txn, HasWrites(txn)));
        });
        return command;
    }

    private static TxnRequest Read(string? path, bool isInteractive, Keyspace keys)
    {
        using var input = TextInput.Open("the transaction", path, TxnScript.MaxBytes);

        // Prompts go to standard error, so that standard output has only the answer.
        var isTyped = path is null && (isInteractive || !Console.IsInputRedirected);
        return new TxnScript(input, keys, isTyped ? Console.Error : null).Read();
    }

    private static bool HasWrites(TxnRequest txn) =>
        txn.Success.Concat(txn.Failure).Any(request => request.RequestCase != RequestOp.RequestOneofCase.RequestRange);
}
