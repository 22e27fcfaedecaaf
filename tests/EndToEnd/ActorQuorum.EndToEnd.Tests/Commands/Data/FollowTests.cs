using ActorQuorum.Cli.Client;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.EndToEnd.Tests.Harness;
using Grpc.Core;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

public sealed class FollowTests(OneNode server) : IClassFixture<OneNode>
{
    [Theory]
    [InlineData("etcdserver: server stopped", 100, 3)]
    [InlineData("etcdserver: server stopped", 40, 2)]
    [InlineData("etcdserver: no leader", 100, 1)]
    public async Task Only_the_time_without_a_working_stream_counts_towards_the_timeout(string error, int quietSeconds, int expected)
    {
        var time = new ManualTime();
        using var etcd = new EtcdClient([server.Cluster.Endpoints], TimeSpan.FromSeconds(60)) { Time = time };
        var attempts = 0;
        await Should.ThrowAsync<CommandFailedException>(() => etcd.FollowAsync<string>(
            (_, _) =>
            {
                time.Advance(TimeSpan.FromSeconds(++attempts == 1 ? quietSeconds : 40));
                throw new RpcException(new(StatusCode.Unavailable, error));
            },
            _ => { }, CancellationToken.None));
        attempts.ShouldBe(expected);
    }
}
