using System.Collections.Concurrent;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

public sealed class RollingRestartTests
{
    private const int WritersPerNode = 4;

    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<string> _failures = new();
    private int _writes;

    [SkippableFact]
    public async Task A_rolling_restart_fails_no_write()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no SIGTERM.");
        await using var cluster = new RealCluster(3, RealCluster.SteadyLeader + "actorquorum.limits.request-timeout = 1m");
        await cluster.StartAsync();
        var leader = await cluster.LeaderAsync();

        foreach (var node in cluster.Nodes.OrderBy(node => node != leader)) await RestartUnderLoadAsync(cluster, node);
    }

    private async Task RestartUnderLoadAsync(RealCluster cluster, RealNode node)
    {
        using var done = new CancellationTokenSource();
        using var client = new QuorumClient(
            new QuorumClientOptions { Endpoints = [node.ClientAddress, .. cluster.Endpoints.Split(',')], RequestTimeout = s_timeout });
        Endpoint[] endpoints = [.. cluster.Nodes.Select(member => new Endpoint(member.ClientAddress))];
        foreach (var endpoint in endpoints) await Poll.GetAsync("the client is connected", async () => await PutOnceAsync(endpoint));
        var writers = endpoints.SelectMany(endpoint => Enumerable.Repeat<Func<Task>>(() => PutOnceAsync(endpoint), WritersPerNode))
            .Append(() => client.Store.PutAsync("retried", "v"))
            .Select(write => RepeatAsync(write, node, done.Token)).ToArray();
        var target = Volatile.Read(ref _writes) + 300;
        await Poll.UntilAsync("the writers are busy", () => Volatile.Read(ref _writes) > target);

        Signals.Send(node.Process!.Id, Signals.Terminate);
        (await node.Process.WaitForExitAsync()).ShouldBe(0);

        await done.CancelAsync();
        await Task.WhenAll(writers);
        Array.ForEach(endpoints, endpoint => endpoint.Dispose());
        _failures.ShouldBeEmpty(cluster.Describe());
        node.Start();
        await node.WaitForStartupAsync();
        await Poll.UntilAsync($"{node.Name} has caught up", async () => await node.GetAsync("once") is not null);
    }

    /// <summary>Like etcd's clients, this never repeats a write that it has sent.</summary>
    private static Task<PutResponse> PutOnceAsync(Endpoint endpoint) => endpoint.CallAsync(
        (node, options) => node.KV.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("once") }, options), s_timeout);

    private async Task RepeatAsync(Func<Task> write, RealNode stopping, CancellationToken done)
    {
        try
        {
            while (!done.IsCancellationRequested)
            {
                await write();
                Interlocked.Increment(ref _writes);
            }
        }
        catch (Exception e) when (e is CallFailedException or QuorumException)
        {
            // If the stopping node refuses the connection, a client uses another member.
            if (e is not CallFailedException { Failure: CallFailure.NotSent } refused || refused.Address != stopping.ClientAddress)
                _failures.Enqueue(e.Message);
        }
    }
}
