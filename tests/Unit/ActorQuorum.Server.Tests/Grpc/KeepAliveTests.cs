using ActorQuorum.Client.Transport;
using ActorQuorum.Server.Tests.Clients;
using Grpc.Core;
using Grpc.Net.Client;

namespace ActorQuorum.Server.Tests.Grpc;

/// <summary>The first keep-alive of a stream takes the direct path, and the rest of the stream takes the general one.</summary>
public sealed class KeepAliveTests
{
    [Theory]
    [InlineData(1, StatusCode.OK)]
    [InlineData(3, StatusCode.OK)]
    [InlineData(1, StatusCode.Unavailable)]
    [InlineData(1, StatusCode.InvalidArgument)]
    public async Task A_stream_gets_each_answer_and_its_status(int renewals, StatusCode end)
    {
        await using var served = await ServedNode.StartAsync();
        var lease = await served.Store.Leases.GrantAsync(TimeSpan.FromHours(1));
        await served.Connect().Store.Leases.KeepAliveAsync(lease).InTime();
        using var channel = GrpcChannel.ForAddress($"http://{served.Address}");
        using var stream = channel.CreateCallInvoker().AsyncDuplexStreamingCall(EtcdMethods.LeaseKeepAlive, null, default);
        for (var i = 0; i < renewals; i++)
        {
            await stream.RequestStream.WriteAsync(new() { ID = lease + i });
            (await stream.ResponseStream.MoveNext().InTime()).ShouldBeTrue();
            (stream.ResponseStream.Current.ID, stream.ResponseStream.Current.TTL).ShouldBe((lease + i, i == 0 ? 3600 : 0));
        }

        if (end == StatusCode.InvalidArgument) await served.AddAliceAsync("own/");
        await (end switch
        {
            StatusCode.OK => stream.RequestStream.CompleteAsync(),
            StatusCode.Unavailable => served.DrainAsync(),
            _ => stream.RequestStream.WriteAsync(new() { ID = lease }),
        });

        await Task.WhenAny(stream.ResponseStream.MoveNext()).InTime();
        stream.GetStatus().StatusCode.ShouldBe(end);
    }

    [Fact]
    public async Task A_second_renewal_may_arrive_at_any_moment_of_the_first()
    {
        await using var served = await ServedNode.StartAsync();
        var lease = await served.Store.Leases.GrantAsync(TimeSpan.FromHours(1));
        using var channel = GrpcChannel.ForAddress($"http://{served.Address}");
        await Parallel.ForAsync(0, 1000, new ParallelOptions { MaxDegreeOfParallelism = 4 }, async (number, token) =>
        {
            using var stream = channel.CreateCallInvoker().AsyncDuplexStreamingCall(EtcdMethods.LeaseKeepAlive, null, default);
            await stream.RequestStream.WriteAsync(new() { ID = lease }, token);
            for (var i = 0; i < number % 100; i++) await Task.Yield();
            await stream.RequestStream.WriteAsync(new() { ID = lease }, token);
            (await stream.ResponseStream.MoveNext().InTime()).ShouldBeTrue();
            (await stream.ResponseStream.MoveNext().InTime()).ShouldBeTrue();
        });
    }
}
