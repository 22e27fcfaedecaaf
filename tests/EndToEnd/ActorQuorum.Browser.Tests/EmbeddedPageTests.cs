using System.Net;
using System.Security.Claims;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using ActorQuorum.Configuration;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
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

    [SkippableFact]
    public async Task The_page_works_over_TLS_behind_the_login_of_the_application()
    {
        var web = IPEndPoint.Parse(Loopback.FreeAddress());
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var certificate = new CertificateRequest("CN=localhost", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseKestrelHttpsConfiguration()
            .ConfigureKestrel(kestrel => kestrel.Listen(web, listen => listen.UseHttps(certificate)));
        builder.Services.AddDataProtection().UseEphemeralDataProtectionProvider();
        builder.Services.AddAuthorization().AddAuthentication().AddCookie(cookie => cookie.LoginPath = "/login");
        builder.Services.AddActorQuorum(new NodeOptions
        {
            Name = "n1", ClusterName = "shop", DataDirectory = "", Storage = StorageKind.Memory,
            Members = [new("n1", Loopback.FreeAddress(), web.ToString())],
        });
        await using var app = builder.Build();
        app.MapGet("/login", () => "The application's login");
        app.MapGet("/enter", () => Results.SignIn(new(new ClaimsIdentity("test")), new() { RedirectUri = "/quorum/" }));
        app.MapActorQuorumDashboard("/quorum").RequireAuthorization();
        await app.StartAsync();
        var store = app.Services.GetRequiredService<QuorumStore>();
        await store.PutAsync("color", "red");

        var page = await browser.OpenAsync($"https://{web}/quorum/", context: new() { IgnoreHTTPSErrors = true });
        await page.GetByText("The application's login").WaitForAsync();
        await page.GotoAsync($"https://{web}/enter");
        await page.GotoAsync($"https://{web}/quorum/#/keys?key=color");
        await page.Locator("pre").GetByText("red").WaitForAsync();
        await store.PutAsync("color", "blue");
        await page.Locator("pre").GetByText("blue").WaitForAsync();

        await page.Context.ClearCookiesAsync();
        await page.GetByText("Your session has expired. Reload this page.").WaitForAsync();
        (await page.Locator("main").InnerHTMLAsync()).ShouldNotMatch("color|blue");
        await page.CloseAsync();
        await app.StopAsync();
    }
}
