using ActorQuorum.Configuration;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Replicas;
using ActorQuorum.Scheduling;
using ActorQuorum.Server;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Cli.Nodes;

/// <summary>Starts and gracefully stops a Raft node together with its etcd-compatible server, inside the <c>aq</c> process.</summary>
internal sealed class NodeProcess(QuorumNode node, EtcdServer server, ILogger logger)
{
    /// <summary>The start of the log line that scripts wait for.</summary>
    public const string Serving = "serving clients at";

    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    public static readonly TimeSpan ScriptNoticeDelay = TimeSpan.FromMilliseconds(600);

    private static readonly TimeSpan ProgressPeriod = TimeSpan.FromSeconds(1);

    /// <summary>Completes when the node has stopped. Faults if the node has failed.</summary>
    public Task Completion => node.Completion;

    /// <summary>Loads the data and opens the ports. Call <see cref="WaitUntilServingAsync"/> next.</summary>
    public static async Task<NodeProcess> StartAsync(
        NodeOptions options, ILoggerFactory loggers, ServiceManager service, CancellationToken cancellationToken)
    {
        // Check the server's settings first. A joining node can become a voter before its server starts, and if it then exited, a cluster
        // of two would lose its quorum.
        if (options.Join is not null) await EtcdServer.CheckAsync(options, loggers, cancellationToken);
        var node = await OpenAsync(options, loggers, service, cancellationToken);
        try
        {
            var server = await EtcdServer.StartAsync(node, options, loggers, cancellationToken);
            return new NodeProcess(node, server, loggers.CreateLogger<NodeProcess>());
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Waits until the node has replayed its log, and then logs its addresses. Returns false if the node stops or is asked to stop first.
    /// </summary>
    public async Task<bool> WaitUntilServingAsync(NodeOptions options, ServiceManager service, Task stopRequested)
    {
        if (!node.Replayed.IsCompleted)
        {
            var ended = Task.WhenAny(node.Replayed, stopRequested);
            while (!await ended.EndsWithinAsync(ProgressPeriod))
                if (node.Status.GetProblem() is { } progress)
                    service.ReportProgress(progress);
            if (stopRequested.IsCompleted || Completion.IsCompleted) return false;
        }

        var self = options.Members.Single(member => member.Name == options.Name);
        logger.LogInformation(
            Serving + " {Client}{Tls}, peers at {Peer}",
            self.ClientAddress, options.Server.Tls is null ? "" : " with TLS", self.PeerAddress);
        if (options.Server.ListenAddresses.Count > 0)
            logger.LogInformation("listening for clients on {Addresses}", string.Join(", ", server.Addresses));
        if (server.MonitoringAddresses.Count > 0)
            logger.LogInformation("serving health checks and metrics at {Addresses}", string.Join(", ", server.MonitoringAddresses));
        if (server.AdminAddress is { } admin) logger.LogInformation("serving administrative calls and metrics at {Admin}", admin);
        if (node.Status.GetOwnProblems().FirstOrDefault(problem => problem.Is(ProblemKind.Starting)) is { } start)
            logger.LogInformation("{Progress} {Remedy}", start.Description, start.Remedy);
        return true;
    }

    /// <summary>
    /// Stops the node without removing it from the cluster. After the drain, it waits up to <see cref="StopTimeout"/>, or longer if a role
    /// script (a user's command that runs when the node gains or loses leadership) is still running.
    /// </summary>
    /// <param name="request">Whether to drain the requests and transfer leadership first.</param>
    /// <param name="requestedAgain">Completes on a second stop request, such as another Ctrl-C, which cuts the wait short.</param>
    public async Task StopAsync(StopRequest request, Task requestedAgain)
    {
        if (request != StopRequest.Immediate)
            await DrainAsync(requestedAgain);

        if (await TryStopAsync(requestedAgain))
            logger.LogInformation("stopped");
        else if (requestedAgain.IsCompleted)
            logger.LogWarning("received a second stop request: exiting. The log on disk stays intact");
        else
            logger.LogWarning("did not stop within {Timeout}: exiting. The log on disk stays intact", StopTimeout);
    }

    /// <summary>After the node has failed, stops the server and waits for any running role script. Ignores shutdown errors.</summary>
    public Task WaitForScriptsAsync(Task requestedAgain) => Task.WhenAny(TryStopAsync(requestedAgain));

    /// <summary>
    /// Opens the node. If loading its data takes long, a temporary server responds to health probes and reports the progress to clients.
    /// </summary>
    private static async Task<QuorumNode> OpenAsync(
        NodeOptions options, ILoggerFactory loggers, ServiceManager service, CancellationToken cancellationToken)
    {
        var progress = new OpeningProgress(options.Name);
        var opened = Task.Run(() => QuorumNode.OpenAsync(options, new(), loggers, progress, cancellationToken), CancellationToken.None);
        await using var provisional = new StartupPlaceholderServer(progress.Describe);
        var isListening = false;
        while (!await opened.EndsWithinAsync(ProgressPeriod))
        {
            if (!progress.IsReading) continue;
            service.ReportProgress(progress.Describe());
            if (!isListening) await provisional.ListenAsync(options, cancellationToken);
            isListening = true;
        }

        return await opened;
    }

    private async Task<bool> TryStopAsync(Task requestedAgain)
    {
        var stopped = Task.WhenAll(server.StopAsync(), node.StopAsync());
        await Task.WhenAny(stopped, requestedAgain).EndsWithinAsync(ScriptNoticeDelay);
        if (!node.ScriptsEnded.IsCompleted)
        {
            logger.LogInformation("waiting for a role script");
            await Task.WhenAny(node.ScriptsEnded, requestedAgain);
        }

        await Task.WhenAny(stopped, requestedAgain).EndsWithinAsync(StopTimeout);
        if (!stopped.IsCompleted)
            return false;
        await stopped;
        return true;
    }

    /// <summary>
    /// Drains the server's requests, and then transfers leadership. The transfer comes last, because another stopping member can make this
    /// node the leader while it drains.
    /// </summary>
    private async Task DrainAsync(Task requestedAgain)
    {
        logger.LogInformation("shutdown requested");
        using var cancellation = new CancellationTokenSource();
        var drained = DrainBothAsync(cancellation.Token);
        await Task.WhenAny(drained, requestedAgain);
        await cancellation.CancelAsync();
        await drained;

        async Task DrainBothAsync(CancellationToken cancellationToken)
        {
            await server.DrainAsync(cancellationToken);
            await node.DrainAsync(cancellationToken);
        }
    }
}
