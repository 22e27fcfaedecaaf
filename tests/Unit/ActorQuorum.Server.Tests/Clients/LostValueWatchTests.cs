using ActorQuorum.Client;
using ActorQuorum.Client.Transport;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Endpoints;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class LostValueWatchTests
{
    /// <summary>As a node does, the server ends the whole stream that has the watch of a lost value.</summary>
    [Fact]
    public async Task A_lost_value_fails_only_the_watch_that_needs_it()
    {
        await using var program = await WebProgram.StartAsync(app => app.Use(next => context =>
            context.Request.Path == EtcdMethods.Watch.FullName ? ServeAsync(context) : next(context)));
        using var client = new QuorumClient(program.GrpcAddress);
        var others = Enumerable.Range(0, 20).Select(i => WatchAsync($"{i}")).ToList();

        var error = await Should.ThrowAsync<QuorumException>(WatchAsync("lost").InTime());

        error.Message.ShouldEndWith("the value is lost");
        others.ShouldAllBe(other => !other.IsCompleted);

        Task<StoreChanges> WatchAsync(string key) => client.Store.WatchAsync(StoreRange.Of(key), fromRevision: 1).FirstAsync().AsTask();
    }

    private static async Task ServeAsync(HttpContext context)
    {
        context.Response.ContentType = "application/grpc";
        while ((await WireClient.ReadAsync(context.Request.Body, WatchRequest.Parser)).CreateRequest?.Key.ToStringUtf8() != "lost")
        {
        }

        context.Response.AppendTrailer("grpc-status", "15");
        context.Response.AppendTrailer("grpc-message", "the value is lost");
    }
}
