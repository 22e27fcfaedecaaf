using ActorQuorum.Client;
using ActorQuorum.Configuration;
using ActorQuorum.Server;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Formats.Generator.Application;

/// <summary>
/// The application that fills the recording of a release with what only a library can store: processor commands, a journal and its
/// projections. The generator compiles this folder against the libraries of the release, so the folder may use only the public API.
/// The tests run the same code with today's libraries.
/// </summary>
internal static class ReleaseApplication
{
    public static Task RunAsync(string[] arguments) => arguments switch
    {
        ["run", "-c", var config] => RunNodeAsync(NodeOptionsReader.Load(config, null)),
        [var step, var endpoint, var password, var outputFile] => RunClientAsync(step, endpoint, password, outputFile),
        _ => throw new ArgumentException("Expected: run -c CONFIG, or STEP ENDPOINT ROOT-PASSWORD OUTPUT-FILE.", nameof(arguments)),
    };

    /// <summary>Works like <c>aq run</c>, but has a processor, which receives the lines of the input as commands.</summary>
    private static async Task RunNodeAsync(NodeOptions options)
    {
        await using var node = await QuorumNode.StartAsync(options, Counter.AddTo);
        await using var server =
            await EtcdServer.StartAsync(node, node.Status.Self.ClientAddress, options.Limits, NullLoggerFactory.Instance, default);
        while (await Console.In.ReadLineAsync() is { } line and not "q")
        {
            try
            {
                Console.WriteLine($"the sum is {await node.EnqueueAsync(Counter.Processor, line)}");
            }
            catch (QuorumException e)
            {
                Console.WriteLine($"{e.Error}: {e.Message}");
            }
        }
    }

    private static async Task RunClientAsync(string step, string endpoint, string password, string outputFile)
    {
        using var client = new QuorumClient(new QuorumClientOptions { Endpoints = [endpoint], User = "root", Password = password });
        await File.WriteAllLinesAsync(outputFile, await JournalSteps.RunAsync(client.Store, step, Environment.CurrentDirectory));
    }
}
