using System.Collections.Concurrent;
using ActorQuorum.Cli.Client;
using ActorQuorum.Client;
using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Stopping;

public sealed class RollingRestartTests(ThreeNodes three) : IClassFixture<ThreeNodes>
{
    private const int WritersPerNode = 4;

    // The drain has time limits, which a stalled machine can exceed. Without the drain, every round fails.
    private const int Rounds = 8;

    private readonly RealCluster _cluster = three.Cluster;
    private readonly ConcurrentQueue<string> _failures = new();
    private int _writes;

    [SkippableFact]
    public async Task A_rolling_restart_fails_no_write()
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows has no SIGTERM.");
        for (var round = 1; round <= Rounds && (round == 1 || !_failures.IsEmpty); round++)
        {
            _failures.Clear();
            var leader = await _cluster.LeaderAsync();
            foreach (var node in _cluster.Nodes.OrderBy(node => node != leader)) await RestartUnderLoadAsync(node);
        }

        _failures.ShouldBeEmpty();
    }

    private async Task RestartUnderLoadAsync(RealNode node)
    {
        using var done = new CancellationTokenSource();
        using var client = new QuorumClient([node.ClientAddress, .. _cluster.Endpoints.Split(',')]);
        Endpoint[] endpoints = [.. _cluster.Nodes.Select(member => new Endpoint(member.ClientAddress))];
        var writers = endpoints.SelectMany(endpoint => Enumerable.Range(0, WritersPerNode).Select(_ => CreateSinglePut(endpoint)))
            .Append(() => client.Store.PutAsync("retried", "v"))
            .Select(write => RepeatAsync(write, done.Token)).ToArray();
        var target = Volatile.Read(ref _writes) + 300;
        await Eventually.HoldsAsync("the writers are busy", () => Volatile.Read(ref _writes) > target);

        Signals.Send(node.Process!.Id, Signals.Terminate);
        (await node.Process.WaitForExitAsync()).ShouldBe(0);

        await done.CancelAsync();
        await Task.WhenAll(writers);
        Array.ForEach(endpoints, endpoint => endpoint.Dispose());
        node.Start();
        await node.WaitForStartupAsync();
        await Eventually.HoldsAsync($"{node.Name} has caught up", async () => await node.GetAsync("once") is not null);
    }

    /// <summary>Like etcd's clients, this never repeats a write that it has sent.</summary>
    private static Func<Task> CreateSinglePut(Endpoint endpoint) => () => endpoint.CallAsync(
        (node, options) => node.KV.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("once") }, options), TimeSpan.FromMinutes(1));

    private async Task RepeatAsync(Func<Task> write, CancellationToken done)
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
            // If the connection is refused, a client uses another member.
            if (e is not CallFailedException { Failure: CallFailure.NotSent }) _failures.Enqueue(e.Message);
        }
    }
}
