using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Logging;
using ActorQuorum.Configuration;
using ActorQuorum.Scheduling;
using ActorQuorum.Voting;
using Microsoft.Extensions.Logging;
using Serilog.Extensions.Logging;

namespace ActorQuorum.Cli.Nodes;

/// <summary>
/// The main routine of <c>aq vote</c>: runs one node of the broadcast election, in which nodes discover each other by UDP and elect a
/// master without Raft. <c>aq run</c> also uses it when that protocol is configured.
/// </summary>
internal sealed class VotingProcess(VotingNode node, ILogger logger)
{
    /// <summary>How long to wait for a graceful stop. If it takes longer, the other nodes consider this node lost.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Runs a node until it is asked to stop or stops by itself. Returns the exit code.</summary>
    public static async Task<int> RunAsync(VotingNodeOptions options, LoggingOptions logging, bool debug, bool belongsToCluster = false)
    {
        var service = new ServiceManager();
        using var stop = new StopRequests(belongsToCluster, readsKeyPresses: !belongsToCluster);
        VotingNode? node = null;
        using var log = LogSetup.Create(logging, () => node?.Status.Name ?? options.Name ?? "--", debug);
        using var loggers = new SerilogLoggerFactory(log);
        using var starting = new CancellationTokenSource();
        try
        {
            var start = VotingNode.StartAsync(options, loggers, starting.Token);
            if (await Task.WhenAny(start, stop.Requested) != start) await starting.CancelAsync();
            node = await start;
        }
        catch (OperationCanceledException) when (starting.IsCancellationRequested)
        {
            return ExitCode.Ok;
        }
        catch (ArgumentException e)
        {
            throw CommandFailedException.Usage(GetMessage(e), e);
        }

        return await new VotingProcess(node, loggers.CreateLogger<VotingProcess>()).ServeAsync(stop, service);
    }

    /// <summary>Returns the exception's message without the parameter name, which means nothing to users.</summary>
    public static string GetMessage(ArgumentException error) =>
        error.Message.Replace($" (Parameter '{error.ParamName}')", "");

    private async Task<int> ServeAsync(StopRequests stop, ServiceManager service)
    {
        var name = node.Status.Name;
        logger.LogInformation("{Node} is running. Press q to leave gracefully, or Ctrl-C to stop immediately", name);
        service.ReportReady();
        var first = await Task.WhenAny(stop.Requested, node.Completion);
        service.ReportStopping();
        if (first != stop.Requested)
        {
            await WaitForStopAsync(node.StopAsync(), stop.Requested);
            return await PrintStopReasonAsync();
        }

        var leavesGracefully = await stop.Requested == StopRequest.HandOver;
        await WaitForStopAsync(leavesGracefully ? node.LeaveAsync() : node.StopAsync(), stop.RequestedAgain);
        if (!leavesGracefully) logger.LogInformation("{Node} stopped without notifying the other nodes. They will consider it lost", name);
        return ExitCode.Ok;
    }

    /// <summary>
    /// Waits for the node to stop. If a role script (the user's program for becoming master or slave) is still running, also waits until it
    /// exits or times out.
    /// </summary>
    private async Task WaitForStopAsync(Task stopTask, Task requestedAgain)
    {
        var ended = Task.WhenAny(stopTask, requestedAgain);
        if (await ended.EndsWithinAsync(StopTimeout) || node.ScriptsEnded.IsCompleted) return;
        logger.LogInformation("{Node} is waiting for its script. Press Ctrl-C to stop waiting", node.Status.Name);
        await Task.WhenAny(node.ScriptsEnded, requestedAgain);
        await ended.EndsWithinAsync(StopTimeout);
    }

    private async Task<int> PrintStopReasonAsync()
    {
        try
        {
            await node.Completion;
            return ExitCode.Ok;
        }
        catch (VotingEndedException e)
        {
            throw new CommandFailedException(
                e.End == VotingEnd.NameTaken ? ExitCode.NameTaken : ExitCode.NoMajority,
                $"{node.Status.Name} has stopped. {e.Message}",
                e);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw new CommandFailedException($"the node stopped after an error: {e.Message}", e);
        }
    }
}
