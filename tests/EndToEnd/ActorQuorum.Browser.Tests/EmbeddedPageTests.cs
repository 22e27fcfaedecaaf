using System.Net;
using ActorQuorum.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Browser.Tests;

/// <summary>The page of a node in an ASP.NET Core program.</summary>
[Collection(BrowserCollection.Name)]
public sealed class EmbeddedPageTests(Browser browser)
{
    [SkippableTheory]
    [InlineData("/quorum/")]
    [InlineData("/")]
    public async Task No_link_points_at_a_port_that_accepts_only_gRPC(string path)
    {
        var (web, client) = (IPEndPoint.Parse(Loopback.FreeAddress()), IPEndPoint.Parse(Loopback.FreeAddress()));
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(web);
            kestrel.Listen(client, listen => listen.Protocols = HttpProtocols.Http2);
        });
        builder.Services.AddActorQuorum(new NodeOptions
        {
            Name = "n1", ClusterName = "shop", DataDirectory = "", Storage = StorageKind.Memory,
            Members =
            [
                new("n1", Loopback.FreeAddress(), client.ToString()),
                new("alike", Loopback.FreeAddress(), $"127.0.0.2:{client.Port}"),
                new("different", Loopback.FreeAddress(), Loopback.FreeAddress()),
            ],
        });
        await using var app = builder.Build();
        app.MapActorQuorumDashboard(path).AllowAnonymous();
        await app.StartAsync();

        var page = await browser.OpenAsync($"http://{web}{path}");

        await page.Locator("tr[data-member='different']").WaitForAsync();
        var links = page.Locator(".members a");
        (await links.AllInnerTextsAsync()).ShouldBe(["alike"]);
        (await links.GetAttributeAsync("href")).ShouldBe($"http://127.0.0.2:{web.Port}{path}");
        await app.StopAsync();
    }
}
