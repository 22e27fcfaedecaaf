using System.Net;
using ActorQuorum.Configuration;
using ActorQuorum.Server.Http;
using Microsoft.AspNetCore.Http;

namespace ActorQuorum.Server.Tests.Http;

/// <summary>A malicious web page can reach a private node through a visitor's browser (etcd's CVE-2018-1098 and CVE-2018-1099).</summary>
public sealed class BrowserCheckTests
{
    private const string DeleteAll = "/v3/kv/deleterange";

    [Theory]
    [InlineData("POST", DeleteAll, "evil.example", null)]
    [InlineData("POST", DeleteAll, "evil.example:2391", "http://evil.example:2391")]
    [InlineData("POST", DeleteAll, null, "https://evil.example")]
    [InlineData("POST", DeleteAll, null, "http://127.0.0.1:3000")]
    [InlineData("POST", DeleteAll, null, "null")]
    [InlineData("GET", "/health", "evil.example", null)]
    [InlineData("GET", "/metrics", "evil.example", null)]
    [InlineData("GET", "/nothing", "evil.example", null)]
    public async Task A_cross_site_request_is_refused(string method, string path, string? host, string? origin)
    {
        await using var fixture = await ServerFixture.OpenAsync();

        var reply = await fixture.Json.BrowseAsync(new HttpMethod(method), path, host, origin);

        (reply.Status, fixture.Node.Requests).ShouldBe((403, 0));
        reply.Body.ShouldContain("server.allowed-hosts");
    }

    [Fact]
    public async Task A_cross_site_request_is_also_refused_over_HTTP_2()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Json.BrowseAsync(HttpMethod.Post, DeleteAll, null, "http://evil.example", HttpVersion.Version20))
            .Status.ShouldBe(403);
    }

    [Fact]
    public async Task A_same_origin_request_is_served()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        (await fixture.Json.BrowseAsync(HttpMethod.Post, "/v3/maintenance/status", null, "http://" + fixture.Server.Address))
            .Status.ShouldBe(200);
    }

    [Fact]
    public async Task Allowed_hosts_are_served_even_behind_a_proxy_that_rewrites_the_host()
    {
        await using var fixture = await ServerFixture.OpenAsync(server: new ServerOptions { AllowedHosts = ["quorum.example"] });
        (await fixture.Json.BrowseAsync(HttpMethod.Get, "/health", "Quorum.Example", null)).Status.ShouldBe(200);
        (await fixture.Json.BrowseAsync(HttpMethod.Post, "/v3/maintenance/status", null, "https://quorum.example")).Status.ShouldBe(200);
        (await fixture.Json.BrowseAsync(HttpMethod.Get, "/health", "evil.quorum.example", null)).Status.ShouldBe(403);
    }

    [Theory]
    [InlineData("127.0.0.1:2391", true)]
    [InlineData("10.1.2.3", true)]
    [InlineData("[fe80::1]:2391", true)]
    [InlineData("localhost:9999", true)]
    [InlineData("LocalHost.", true)]
    [InlineData("n1.quorum.lan:2391", true)]
    [InlineData("ops1.quorum.lan:2390", true)]
    [InlineData("", true)]
    [InlineData("n2.quorum.lan", false)]
    [InlineData("localhost.evil.example", false)]
    [InlineData("127.0.0.1.evil.example", false)]
    public void Addresses_and_the_nodes_own_names_are_allowed(string host, bool isAllowed) => IsAllowed(host).ShouldBe(isAllowed);

    [Fact]
    public void The_name_of_the_machine_is_allowed() => IsAllowed(Dns.GetHostName() + ":2391").ShouldBeTrue();

    [Fact]
    public void A_wildcard_allows_everything()
    {
        var request = Request("evil.example");
        request.Headers.Origin = "null";
        Check("*").Validate(request).ShouldBeNull();
    }

    [Fact]
    public void With_TLS_only_the_origin_is_checked()
    {
        var request = Request("quorum.example");
        request.Scheme = "https";
        Check().Validate(request).ShouldBeNull();
        request.Headers.Origin = "https://evil.example";
        Check().Validate(request).ShouldNotBeNull();
    }

    private static bool IsAllowed(string host) => Check().Validate(Request(host)) is null;

    private static BrowserCheck Check(params string[] allowed) => new(
        new FakeNode { ClientAddress = "n1.quorum.lan:2391" }, new() { AllowedHosts = allowed, AdminAddress = "ops1.quorum.lan:2390" });

    private static HttpRequest Request(string host) => new DefaultHttpContext { Request = { Host = new HostString(host) } }.Request;
}
