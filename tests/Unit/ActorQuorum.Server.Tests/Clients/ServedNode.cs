using ActorQuorum.Client;
using ActorQuorum.Commands;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Auth;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.Stores;
using Google.Protobuf;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary>One real node behind an address that stays the same when its server stops, or the node is replaced.</summary>
internal sealed class ServedNode : IAsyncDisposable
{
    private readonly List<QuorumClient> _clients = [];
    private EtcdServer? _server;

    public string Address { get; } = Loopback.FreeAddress();

    public QuorumNode Node { get; private set; } = null!;

    public QuorumStore Store => Node.Store;

    /// <summary>Its requests outlast a busy machine.</summary>
    public string Connection => $"{Address};RequestTimeout=60s";

    public static async Task<ServedNode> StartAsync(LimitOptions? limits = null)
    {
        var served = new ServedNode { Node = await QuorumNode.StartAsync(NodeOptions.Local() with { Limits = limits ?? new() }) };
        await served.Store.GetAsync("ready").InTime();
        await served.ServeAsync(limits);
        return served;
    }

    public QuorumClient Connect(string more = "")
    {
        _clients.Add(new(QuorumClientOptions.Parse(Connection + more)));
        return _clients[^1];
    }

    public async Task ServeAsync(LimitOptions? limits = null) => _server = await ServerFixture.StartAsync(Node, Address, limits);

    public async Task ServeAgainAsync(ServerOptions server)
    {
        await StopServingAsync();
        _server = await ServerFixture.StartAsync(Node, Address, server: server);
    }

    public Task DrainAsync() => _server!.DrainAsync(CancellationToken.None);

    public async Task StopServingAsync()
    {
        if (_server is not null) await _server.DisposeAsync();
        _server = null;
    }

    /// <summary>The new node is empty, and does not serve yet.</summary>
    public async Task ReplaceAsync()
    {
        await StopServingAsync();
        await Node.DisposeAsync();
        Node = await QuorumNode.StartLocalAsync();
    }

    public async Task CompactAsync()
    {
        var request = new CompactionRequest { Revision = await Store.PutAsync("compacted", "").InTime() };
        (await Node.ProposeAsync(Command.Encode(CommandKind.Compact, request, Caller.Process)).InTime()).Error.ShouldBeNull();
    }

    /// <summary>Enables authentication, with the user alice, whose password is "a", and who may use the keys under a prefix.</summary>
    public async Task AddAliceAsync(string prefix)
    {
        var (start, end) = StoreRange.StartingWith(prefix).Interval;
        await Node.ChangeAsync(new() { Kind = Kind.AddUser, User = "alice", Secret = ByteString.CopyFrom(PasswordHash.Create("a", 1)) });
        await Node.ChangeAsync(new() { Kind = Kind.AddRole, Role = "own" });
        await Node.ChangeAsync(new()
        {
            Kind = Kind.GrantPermission, Role = "own",
            Permission = new() { Access = 2, Key = ByteString.CopyFrom(start.Span), RangeEnd = ByteString.CopyFrom(end.Span) },
        });
        await Node.ChangeAsync(new() { Kind = Kind.GrantRole, User = "alice", Role = "own" });
        await Node.EnableAuthAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await StopServingAsync();
        await Node.DisposeAsync();
    }
}
