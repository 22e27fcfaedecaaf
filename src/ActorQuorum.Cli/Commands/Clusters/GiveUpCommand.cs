using System.CommandLine;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Commands.Options;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Output;
using ActorQuorum.Client.Calls;
using ActorQuorum.Server.Solo.Wire;

namespace ActorQuorum.Cli.Commands.Clusters;

/// <summary>
/// <c>aq give-up</c>: lists or discards lost keys, which are keys whose values are corrupt on every member and therefore cannot be
/// repaired.
/// </summary>
internal static class GiveUpCommand
{
    public static Command Build()
    {
        var keys = new Argument<string[]>("keys") { Description = "The keys to discard, as text or as this command lists them." };
        var all = new Option<bool>("--all") { Description = "Discard all keys that are known to be lost." };
        var withoutAbsent = new Option<bool>("--without-absent")
        {
            Description = "Continue even if a member does not respond. That member's copies of the values are discarded when it returns.",
        };
        var command = new DocumentedCommand(
            "give-up",
            "Lists or discards keys whose values are corrupt on every member. Without arguments, the command only lists the keys. "
            + "Discarding deletes each key whose current value is lost, and compacts the history of all keys past the lost values.",
            "aq give-up",
            "aq give-up config/app",
            "aq give-up --all")
        {
            keys, all, withoutAbsent,
        };
        return command.WithClient(async (parsed, client) =>
        {
            var request = new GiveUpRequest
            {
                Keys = { parsed.GetValue(keys) ?? [] }, All = parsed.GetValue(all), WithoutAbsent = parsed.GetValue(withoutAbsent),
            };
            await RunAsync(client.Etcd, request, client.Timeout, client.Format);
        });
    }

    /// <summary>
    /// Sends the request to each endpoint until one reports lost keys, because a member knows only about the corruption that it has
    /// detected itself. The outcome is unknown if a response is lost, or if a call fails after some keys have already been handled.
    /// </summary>
    private static async Task RunAsync(EtcdClient etcd, GiveUpRequest request, TimeSpan timeout, OutputFormat format)
    {
        var isListing = !request.All && request.Keys.Count == 0;
        var found = new List<string>();
        var failures = new List<string>();
        foreach (var endpoint in etcd.Endpoints.TakeWhile(_ => found.Count == 0))
        {
            try
            {
                for (var hasMore = true; hasMore;)
                {
                    var response = await endpoint.CallAsync((node, options) => node.LostKeys.GiveUpAsync(request, options), timeout);
                    if (format != OutputFormat.Json) Print(response, isListing);
                    else Console.WriteLine(response.ToString());

                    // ChosenAs is the argument that selected the key, so unmatched arguments can be reported below.
                    found.AddRange(response.Keys.Select(key => key.ChosenAs));
                    hasMore = response.More && !isListing;
                }
            }
            catch (CallFailedException e) when (e.Failure is CallFailure.ResponseLost or CallFailure.Unavailable || found.Count > 0)
            {
                throw new CommandFailedException(
                    ExitCode.OutcomeUnknown, $"outcome unknown: {endpoint.Address}: {e.Message}. It is safe to retry the command.", e);
            }
            catch (CallFailedException e)
            {
                failures.Add($"{endpoint.Address}: {e.Message}");
            }
        }

        if (found.Count == 0 && failures.Count > 0) throw new CommandFailedException(string.Join("; ", failures));
        if (request.Keys.Except(found).ToList() is { Count: > 0 } kept)
        {
            throw new CommandFailedException(
                $"these keys are not known to be lost, and were left unchanged: {string.Join(", ", kept)}. "
                + "`aq give-up` lists the lost keys.");
        }

        if (found.Count == 0 && format != OutputFormat.Json) Console.WriteLine("No value is known to be lost.");
    }

    private static void Print(GiveUpResponse response, bool isListing)
    {
        if (response.Keys.Count == 0) return;
        foreach (var key in response.Keys)
        {
            Console.WriteLine(
                $"{(isListing ? "lost" : key.IsCurrent ? "deleted" : "compacted")} {key.Name} "
                + $"(revision {key.Revision}, {(key.IsCurrent ? "its current value" : "an earlier value")})");
        }

        if (response.RefusedIndex > 0)
            Console.WriteLine($"The write in entry {response.RefusedIndex} was rejected because it needed a lost value.");
        Console.WriteLine(isListing
            ? $"{(response.More ? "More keys are lost. " : "")}To discard keys, run this command again with their names, or with --all."
            : $"The history now begins at revision {response.OldestRevision}.");
    }
}
