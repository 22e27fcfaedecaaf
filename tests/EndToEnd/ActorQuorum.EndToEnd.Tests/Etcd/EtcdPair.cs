using ActorQuorum.EndToEnd.Tests.Harness;
using ActorQuorum.Etcd;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>
/// A real etcd and an ActorQuorum node, both initially empty. Each call goes to both servers, and the responses must be equal except
/// for cluster ids, member ids and terms.
/// </summary>
public sealed class EtcdPair : IAsyncLifetime, IAsyncDisposable
{
    private const int MaxRecentCalls = 12;

    private readonly RealEtcd _etcd = new();
    private readonly RealCluster _ours;
    private readonly Queue<string> _recentCalls = new();
    private WireCaller? _etcdCaller;
    private WireCaller? _ourCaller;

    public EtcdPair() : this("")
    {
    }

    /// <param name="settings">The node's settings, in HOCON.</param>
    internal EtcdPair(string settings) => _ours = new(1, settings);

    internal RealNode Node => _ours.Nodes[0];

    public long Revision { get; private set; } = 1;

    internal (string Etcd, string Ours) Addresses => (_etcd.ClientAddress, _ours.Nodes[0].ClientAddress);

    public async Task InitializeAsync()
    {
        // Without etcd, the tests are skipped.
        if (!RealEtcd.IsInstalled)
            return;
        await Task.WhenAll(_etcd.StartAsync(), _ours.StartAsync());
        _etcdCaller = new WireCaller(_etcd.ClientAddress);
        _ourCaller = new WireCaller(_ours.Nodes[0].ClientAddress);
    }

    Task IAsyncLifetime.DisposeAsync() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        _etcdCaller?.Dispose();
        _ourCaller?.Dispose();
        await _etcd.DisposeAsync();
        await _ours.DisposeAsync();
    }

    /// <summary>Kills the node, and starts it again. etcd keeps running.</summary>
    internal async Task RestartAsync()
    {
        _ourCaller!.Dispose();
        await Node.KillAsync();
        await _ours.StartAsync();
        await Node.ReadAsync("any");
        _ourCaller = new WireCaller(Node.ClientAddress);
    }

    /// <summary>Sends a call to both servers, asserts that the responses match, and returns etcd's response.</summary>
    internal async Task<WireAnswer> CompareAsync(KeyValueCall call)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        _recentCalls.Enqueue(call.ToString());
        if (_recentCalls.Count > MaxRecentCalls)
            _recentCalls.Dequeue();

        var etcd = await CallAsync(_etcdCaller!, call);
        var ours = await CallAsync(_ourCaller!, call);
        (ours.Code, ours.Text).ShouldBe((etcd.Code, etcd.Text), DescribeRecentCalls());
        ours.Message.ShouldBe(TieOrder.Align(ours.Message, etcd.Message, call.Request), DescribeRecentCalls());
        return etcd;
    }

    private async Task<WireAnswer> CallAsync(WireCaller caller, KeyValueCall call)
    {
        WireAnswer answer;
        try
        {
            answer = await caller.CallAsync(call.Method, call.Request, call.Parser);
        }
        catch (RpcException e)
        {
            throw new InvalidOperationException($"{(caller == _etcdCaller ? _etcd : _ours.Describe())}\n{DescribeRecentCalls()}", e);
        }

        if (answer.Message is not null)
        {
            var header = (ResponseHeader)answer.Message.Descriptor.FindFieldByName("header").Accessor.GetValue(answer.Message);
            (header.ClusterId, header.MemberId, header.RaftTerm) = (0, 0, 0);
            Revision = header.Revision;
            LeaseResponses.Normalize(answer.Message);
        }

        return answer;
    }

    private string DescribeRecentCalls() => "The expected value is etcd's response. The last requests:\n" + string.Join('\n', _recentCalls);
}
