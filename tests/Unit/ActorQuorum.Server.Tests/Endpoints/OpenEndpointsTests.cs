using ActorQuorum.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Server.Tests.Endpoints;

public sealed class OpenEndpointsTests
{
    [Theory]
    [InlineData("0.0.0.0", "API", true)]
    [InlineData("0.0.0.0", "page", true)]
    [InlineData("0.0.0.0", "RequireHost", true)]
    [InlineData("0.0.0.0", "RequireAuthorization", false)]
    [InlineData("0.0.0.0", "fallback policy", false)]
    [InlineData("127.0.0.1", "API", false)]
    public async Task An_API_that_other_machines_can_use_without_authorization_is_logged(string host, string mapping, bool isOpen)
    {
        var log = new RecordingLoggers();
        var builder = WebApplication.CreateSlimBuilder(["--urls", $"http://{host}:0"]);
        builder.Services.AddSingleton<ILoggerFactory>(log).AddActorQuorum(NodeOptions.Local()).AddAuthorization(options =>
            options.FallbackPolicy = mapping == "fallback policy" ? options.DefaultPolicy : null);
        await using var app = builder.Build();
        var endpoints = mapping == "page" ? app.MapActorQuorumDashboard() : app.MapActorQuorum();
        if (mapping == "RequireHost") endpoints.RequireHost("localhost");
        if (mapping == "RequireAuthorization") endpoints.RequireAuthorization();
        await app.Services.GetRequiredService<QuorumNode>().Store.PutAsync("k", "v").InTime();

        await app.StartAsync().InTime();

        log.Has($"Warning: etcd's API is open without authentication at http://{host}:").ShouldBe(isOpen);
    }
}
