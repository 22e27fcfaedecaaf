using ActorQuorum.Configuration;
using ActorQuorum.Server.Listening;
using ActorQuorum.Server.Tests.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Server.Tests;

/// <summary>A server for a fake node on a free port, with a client for each protocol.</summary>
internal sealed class ServerFixture : IAsyncDisposable
{
    public const string Range = "/etcdserverpb.KV/Range";
    public const string Put = "/etcdserverpb.KV/Put";
    public const string DeleteRange = "/etcdserverpb.KV/DeleteRange";
    public const string Txn = "/etcdserverpb.KV/Txn";
    public const string Compact = "/etcdserverpb.KV/Compact";
    public const string MemberList = "/etcdserverpb.Cluster/MemberList";
    public const string LeaseKeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
    public const string Watch = "/etcdserverpb.Watch/Watch";
    public const string Status = "/etcdserverpb.Maintenance/Status";

    private ServerFixture(FakeNode node, EtcdServer server)
    {
        Node = node;
        Server = server;
        Client = new WireClient(server.Address);
        Json = new JsonClient(server.Address);
    }

    public FakeNode Node { get; }

    public EtcdServer Server { get; }

    public WireClient Client { get; }

    public JsonClient Json { get; }

    public static async Task<ServerFixture> OpenAsync(
        LimitOptions? limits = null, TimeProvider? time = null, ServerOptions? server = null, string address = "127.0.0.1:0")
    {
        var node = new FakeNode();
        return new ServerFixture(node, await StartAsync(node, address, limits, time, server: server));
    }

    public static Task<EtcdServer> StartAsync(
        IQuorumNode node, string address, LimitOptions? limits = null, TimeProvider? time = null, MetricsOptions? metrics = null,
        ServerOptions? server = null, ILoggerFactory? log = null) =>
        EtcdServer.StartAsync(
            node, ListenAddress.ForClients("NAME", address, server?.ListenAddresses ?? []), limits ?? new(), metrics ?? new(),
            server ?? new(), log ?? NullLoggerFactory.Instance, time ?? TimeProvider.System, CancellationToken.None);

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        Json.Dispose();
        await Server.DisposeAsync();
    }
}
