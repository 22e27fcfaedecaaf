using System.CommandLine;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Keys;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;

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
        var command = new DocumentedCommand(
            "watch",
            "Prints each change to a key or a range of keys until you press Ctrl-C. If a node stops, the watch resumes on another node "
            + "without losing or repeating a change.",
            "aq watch greeting",
            "aq watch user/ --prefix --prev-kv",
            "aq watch \"\" --prefix --rev 1 -o json",
            "aq watch \"\" --prefix --namespace shop -o table")
        {
            span, revision, previous,
        };
        return command.WithNamespace((parsed, client, keys) =>
        {
            var (first, end) = span.Read(parsed, keys);
            var request = new WatchCreateRequest
            {
                Key = first, RangeEnd = end, StartRevision = parsed.GetValue(revision), PrevKv = parsed.GetValue(previous),
            };
            if (request.StartRevision < 0) throw CommandFailedException.Usage("--rev is negative: the first revision is 1.");
            return WatchAsync(client, request, new WatchOutput(client.Format, keys));
        });
    }

    /// <summary>Prints changes until the watch is cancelled.</summary>
    /// <exception cref="CommandFailedException">
    /// The watch was rejected, its next revision was compacted, or no other node could resume it.
    /// </exception>
    private static async Task WatchAsync(ClientContext client, WatchCreateRequest request, WatchOutput output)
    {
        if (request.StartRevision == 0)
        {
            // Pin the start revision, so that the watch can resume without a gap even if its node fails before the first event.
            var now = await client.Etcd.GetAsync(new() { Key = request.Key, RangeEnd = request.RangeEnd, CountOnly = true });
            request.StartRevision = now.Header.Revision + 1;
        }

        try
        {
            await foreach (var response in client.Etcd.WatchAsync(request, client.Timeout, client.Stop)) output.Print(response);
        }
        catch (QuorumException e)
        {
            throw new CommandFailedException(e.Error == QuorumError.NoLeader ? ExitCode.NoQuorum : ExitCode.Failed, e.Message, e);
        }
        catch (CompactedException e)
        {
            throw new CommandFailedException(
                $"{e.Message}. To start from the oldest available revision, use --rev {e.CompactedRevision}", e);
        }
    }
}
