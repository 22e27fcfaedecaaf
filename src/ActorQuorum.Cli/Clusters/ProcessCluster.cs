using System.Net.Sockets;
using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Cli.Nodes;
using ActorQuorum.Client.Calls;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Cli.Clusters;

/// <summary>
/// Implements <c>aq cluster</c>: runs all nodes of a cluster on this machine, each in its own process, and merges their logs. It also kills
/// or restarts single nodes on request, for trying out failover.
/// </summary>
internal sealed class ProcessCluster(IReadOnlyList<MemberContact> members, ClusterFiles files, bool debug)
{
    // How long to wait for a node to exit before killing it. A graceful shutdown can take 20 seconds.
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan ConnectPause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();

    private readonly Dictionary<string, ChildNode> _children = [];
    private bool _isStopping;

    /// <summary>Runs until it is asked to stop, or until all nodes have exited.</summary>
    public async Task<int> RunAsync()
    {
        foreach (var member in members)
        {
            PortPlan.CheckFree(member.ClientAddress, $"clients of {member.Name}");
            PortPlan.CheckFree(member.PeerAddress, $"peers of {member.Name}");
        }

        var service = new ServiceManager();
        using var stop = new StopRequests(belongsToCluster: false);
        PrintHint();
        foreach (var member in members)
            Start(member.Name);
        using var listening = new CancellationTokenSource();
        _ = ListenAsync(listening.Token);
        if (service.IsListening) _ = ReportReadyAsync(service, listening.Token);

        var allExited = AllExitedAsync();
        if (await Task.WhenAny(stop.Requested, allExited) == allExited)
        {
            await allExited;
            throw new CommandFailedException("all nodes have exited.");
        }

        service.ReportStopping();
        MergedLog.WriteOwnMessage("INF", "stopping all nodes");
        await listening.CancelAsync();
        await StopAsync(allExited);
        return ExitCode.Ok;
    }

    /// <summary>
    /// Reports readiness to the service manager (such as systemd) when all nodes accept connections and have replayed their logs. The wait
    /// has no timeout, because the service manager enforces its own.
    /// </summary>
    private async Task ReportReadyAsync(ServiceManager service, CancellationToken cancellationToken)
    {
        foreach (var member in members)
        {
            while (!await IsListeningAsync(HostAndPort.Parse(member.ClientAddress), cancellationToken))
                await Task.Delay(ConnectPause, cancellationToken);
            using var endpoint = new Endpoint(member.ClientAddress);
            while ((await NodeHealthResult.CheckAsync(endpoint, isLive: false, StopTimeout)).Failure is { } failure
                && EtcdErrors.IsStarting(failure))
            {
                service.ReportProgress(failure);
                await Task.Delay(ConnectPause, cancellationToken);
            }
        }

        service.ReportReady();
    }

    private static async Task<bool> IsListeningAsync(HostAndPort address, CancellationToken cancellationToken)
    {
        try
        {
            using var client = new TcpClient();
            await client.ConnectAsync(address.Host, address.Port, cancellationToken);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private async Task StopAsync(Task allExited)
    {
        ChildNode[] children;
        lock (_lock)
        {
            _isStopping = true;
            children = [.. _children.Values];
        }

        foreach (var child in children)
            child.RequestStop();
        if (await allExited.EndsWithinAsync(StopTimeout))
            return;
        foreach (var child in children)
            child.Kill();
        await allExited.EndsWithinAsync(StopTimeout);
    }

    /// <summary>Completes when all nodes have exited, including any that were restarted while waiting.</summary>
    private async Task AllExitedAsync()
    {
        while (true)
        {
            Task[] running;
            lock (_lock) running = [.. _children.Values.Select(child => child.Exited).Where(exited => !exited.IsCompletedSuccessfully)];
            if (running.Length == 0) return;
            await Task.WhenAll(running);
        }
    }

    private async Task ListenAsync(CancellationToken cancellationToken)
    {
        try
        {
            await ClusterControl.ListenAsync(files.Location, HandleAsync, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            // The cluster is stopping.
        }
        catch (Exception e) when (e.IsIOError)
        {
            MergedLog.WriteOwnMessage("WRN", $"`aq cluster kill` and `aq cluster start` cannot reach this process: {e.Message}");
        }
    }

    /// <summary>Executes <c>kill NODE</c> or <c>start NODE</c>. Returns an error message, or an empty string on success.</summary>
    private async Task<string> HandleAsync(string request)
    {
        var (verb, name) = request.Split(' ', 2) is [var first, var second] ? (first, second) : (request, "");
        ChildNode? child;
        lock (_lock)
        {
            if (!_children.TryGetValue(name, out child))
                return $"the cluster has no node '{name}'. "
                    + $"Its nodes are {string.Join(", ", _children.Keys.Order(StringComparer.Ordinal))}.";
            var isRunning = !child.Exited.IsCompleted;
            if (verb == "start")
            {
                if (isRunning || _isStopping) return $"{name} is still running.";
                Start(name);
                return "";
            }

            if (!isRunning) return $"{name} is not running.";
        }

        child.Kill();
        await child.Exited;
        return "";
    }

    private void Start(string name)
    {
        var child = new ChildNode(name, files, debug);
        child.Start();
        lock (_lock) _children[name] = child;
    }

    private void PrintHint()
    {
        var endpoints = string.Join(',', members.Select(member => member.ClientAddress));
        var isDefault = endpoints == string.Join(',', EndpointList.Default);
        string[] tail = isDefault ? [] : ["--endpoints", endpoints];
        Console.WriteLine($"{members.Count} nodes on this machine. Clients (etcd v3, gRPC): {endpoints}");
        Console.WriteLine("Try in another terminal:");
        if (files.Certificates is { } certificates) Console.WriteLine($"  {certificates.GetExportCommand(ClusterFiles.User)}");
        foreach (string[] words in (string[][])[["put", "greeting", "hello"], ["get", "greeting"], ["status"]])
            Console.WriteLine("  " + ThisProgram.FormatCommandLine([.. words, .. tail]));
        var options = files.Certificates is null
            ? ""
            : $"--cacert ${TlsClient.AuthorityVariable} --cert ${TlsClient.CertificateVariable} --key ${TlsClient.KeyVariable} ";
        Console.WriteLine($"  etcdctl {options}--endpoints {endpoints} get greeting");
        Console.WriteLine($"  {files.CommandFor("kill", "n1")}");
        Console.WriteLine("q + Enter or Ctrl-C stops all nodes.");
        Console.WriteLine();
    }
}
