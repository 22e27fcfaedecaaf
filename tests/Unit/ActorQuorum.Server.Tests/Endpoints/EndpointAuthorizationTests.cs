using System.Security.Claims;
using ActorQuorum.Configuration;
using ActorQuorum.Server.Tests.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Tests.Endpoints;

public sealed class EndpointAuthorizationTests
{
    private const string DeleteAll = """{"key":"AA==","range_end":"AA=="}""";

    [Theory]
    [InlineData("/v3", "nothing", false)]
    [InlineData("/quorum/v3", "nothing", false)]
    [InlineData("/v3", "RequireHost", false)]
    [InlineData("/v3", "RequireAuthorization", true)]
    [InlineData("/quorum/v3", "RequireAuthorization", true)]
    [InlineData("/quorum/v3", "policy of a group", true)]
    [InlineData("/v3", "fallback policy", false)]
    [InlineData("/v3", "AllowAnonymous", true)]
    public async Task A_signed_in_visitor_gets_in_only_if_the_application_has_said_so(string prefix, string convention, bool isAdmitted)
    {
        var builder = WebApplication.CreateSlimBuilder(["--urls", "http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        builder.Services.AddActorQuorum(NodeOptions.Local()).AddAuthorization(options =>
            options.FallbackPolicy = convention == "fallback policy" ? options.DefaultPolicy : null);
        await using var app = builder.Build();
        app.Use((context, next) =>
        {
            context.User = new(new ClaimsIdentity("customer"));
            return next(context);
        });
        app.UseAuthorization();
        var group = app.MapGroup("");
        var endpoints = prefix == "/v3" ? group.MapActorQuorum() : group.MapActorQuorumDashboard();
        if (convention == "RequireHost") endpoints.RequireHost("127.0.0.1");
        if (convention == "RequireAuthorization") endpoints.RequireAuthorization();
        if (convention == "policy of a group") group.RequireAuthorization();
        if (convention == "AllowAnonymous") endpoints.AllowAnonymous();
        var store = app.Services.GetRequiredService<QuorumNode>().Store;
        await store.PutAsync("k", "v").InTime();
        await app.StartAsync().InTime();
        using var visitor = new JsonClient(new Uri(app.Urls.Single()).Authority);

        var reply = await visitor.PostAsync($"{prefix}/kv/deleterange", DeleteAll);

        reply.Status.ShouldBe(isAdmitted ? 200 : 403);
        (await store.GetAsync("k").InTime() is null).ShouldBe(isAdmitted);
        if (!isAdmitted) reply.ToString().ShouldContain("Call RequireAuthorization or AllowAnonymous");
        if (prefix == "/v3") (await visitor.GetAsync("/livez")).Status.ShouldBe(200);
    }
}
