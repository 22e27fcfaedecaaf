using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Commands.Data;

/// <summary><c>aq watch</c>: prints the changes to a key or a range of keys until it is interrupted.</summary>
internal static class WatchCommand
{
    public static Command Build()
    {
        var revision = new Option<long>("--rev")
        {
            Description = "The first revision to print [default: the next one].", HelpName = "REVISION",
        };
        var previous = new Option<bool>("--prev-kv") { Description = "Also print the previous value." };
        var span = new KeyRangeSyntax();
        var namespaceOption = new NamespaceOption();
        var command = new DocumentedCommand(
            "watch",
            "Prints each change to a key or a range of keys until you press Ctrl-C. If a node stops, the watch resumes on another node "
            + "without losing or repeating a change.",
            "aq watch greeting",
            "aq watch user/ --prefix --prev-kv",
            "aq watch \"\" --prefix --rev 1 -o json",
            "aq watch \"\" --prefix --namespace shop -o table")
        {
            span, revision, previous, namespaceOption,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var keys = namespaceOption.GetValue(parsed);
            var (first, end) = span.Read(parsed, keys);
            var request = new WatchCreateRequest
            {
                Key = first, RangeEnd = end, StartRevision = parsed.GetValue(revision), PrevKv = parsed.GetValue(previous),
            };
            if (request.StartRevision < 0) throw CommandFailedException.Usage("--rev is negative: the first revision is 1.");
            var session = new WatchSession(client.Etcd, client.Timeout);
            return await session.RunAsync(request, new WatchOutput(client.Format, keys).Print, client.Stop);
        });
    }
}
