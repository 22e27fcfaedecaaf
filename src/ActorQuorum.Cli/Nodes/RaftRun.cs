using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Logging;
using ActorQuorum.Cli.Native;
using ActorQuorum.Configuration;
using ActorQuorum.RoleScripting;
using Serilog.Extensions.Logging;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// The main routine of <c>aq run</c> and <c>aq etcd</c>: sets up logging and signal handling, and runs a Raft node until it is asked to
/// stop or fails.
/// </summary>
internal static class RaftRun
{
    /// <summary>Runs the node. <paramref name="belongsToCluster"/> is whether <c>aq cluster</c> started this process.</summary>
    /// <returns>The exit code of the process.</returns>
    public static async Task<int> RunAsync(NodeOptions options, bool debug, bool belongsToCluster)
    {
        HugePages.Request();
        var service = new ServiceManager();
        using var stop = new StopRequests(belongsToCluster);
        using var log = LogSetup.Create(options, debug);
        using var loggers = new SerilogLoggerFactory(log);

        using var starting = new CancellationTokenSource();
        NodeProcess process;
        try
        {
            var start = NodeProcess.StartAsync(options, loggers, service, starting.Token);

            if (await Task.WhenAny(start, stop.Requested) != start)
                await starting.CancelAsync();
            process = await start;
        }
        catch (OperationCanceledException) when (starting.IsCancellationRequested)
        {
            return ExitCode.Ok;
        }
        catch (UnusableScriptException e)
        {
            throw CommandFailedException.Usage($"roles.{e.Message}", e);
        }

        // Only a dedicated process may tune the GC and the JIT compiler.
        using var idleMemory = new IdleMemory();
        using var compilerPriority = CompilerPriority.Start();
        using var collections = BackgroundCollections.Start(options.Election.Timeout);

        if (await process.WaitUntilServingAsync(options, service, stop.Requested)) service.ReportReady();
        var first = await Task.WhenAny(stop.Requested, process.Completion);
        service.ReportStopping();
        if (first == stop.Requested)
        {
            await process.StopAsync(await stop.Requested, stop.RequestedAgain);
            if (!process.Completion.IsFaulted) return ExitCode.Ok;
        }
        else
        {
            await process.WaitForScriptsAsync(stop.Requested);
        }

        // The node has stopped by itself (fail-stop).
        try
        {
            await process.Completion;
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw new CommandFailedException($"the node stopped after an error: {e.Message}", e);
        }

        throw new CommandFailedException("the node stopped unexpectedly.");
    }
}
