using ActorQuorum.Client;
using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Stores;

namespace ActorQuorum.EndToEnd.Tests.Clients;

public sealed class GrpcProxyTests
{
    [SkippableFact]
    public async Task Watches_through_etcds_grpc_proxy_fail_instead_of_receiving_each_others_events()
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        await using var etcd = new RealEtcd();
        await etcd.StartAsync();
        using var folder = new ScratchFolder();
        var address = FreePorts.Client(FreePorts.BasePort(), 1);
        await using var proxy = CliProcess.StartProgram(
            CliProcess.Find("etcd")!, "grpc-proxy", "start", $"--endpoints={etcd.ClientAddress}", $"--listen-addr={address}",
            $"--advertise-client-url={address}", $"--data-dir={folder.Path}");
        await proxy.WaitForOutputAsync("listening for gRPC proxy client requests");
        using var client = new QuorumClient(QuorumClientOptions.Parse($"{address};RequestTimeout=60s"));
        var revision = await client.Store.PutAsync("key", "value");

        var watch = client.Store.WatchAsync(StoreRange.Of("key"), revision).FirstAsync().AsTask();

        (await Should.ThrowAsync<QuorumException>(watch.WaitAsync(TimeSpan.FromMinutes(1)))).Message.ShouldContain("grpc-proxy");
    }
}
