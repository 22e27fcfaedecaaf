using System.Net;
using System.Text.Json;
using ActorQuorum.Configuration;
using ActorQuorum.Etcd;
using ActorQuorum.Server.Tests.Http;
using Google.Protobuf;
using Grpc.Health.V1;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.HttpLogging;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Tests.Endpoints;

public sealed class MapActorQuorumTests
{
    private const string Put = "/v3/kv/put";
    private const string KeyAndValue = """{"key":"aw==","value":"dg=="}""";

    [Fact]
    public async Task A_program_serves_gRPC_JSON_and_pages_next_to_its_own_endpoints()
    {
        await using var program = await WebProgram.StartAsync(
            app =>
            {
                app.MapGet("/", () => "the program");
                app.MapHealthChecks("/health");
            },
            services: services => services.AddHealthChecks());
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") };
        (await program.Grpc.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
        (await program.Grpc.CallAsync("/actorquorum.v1.Writes/OpenSession", new OpenSessionRequest())).Code.ShouldBe(0);
        (await program.Grpc.CallAsync(HealthServiceTests.Check, new HealthCheckRequest())).Code.ShouldBe(0);
        var range = await program.Json.PostAsync("/v3/kv/range", """{"key":"aw=="}""");
        (range.Status, range.Body.Contains("\"value\":\"dg==\"", StringComparison.Ordinal)).ShouldBe((200, true), range.Body);
        (await program.Json.GetAsync("/version")).Body.ShouldContain("etcdserver");
        (await program.Json.GetAsync("/metrics")).Body.ShouldContain("actorquorum");
        (await program.Json.GetAsync("/")).Body.ShouldBe("the program");
        (await program.Json.GetAsync("/health")).Body.ShouldBe("Healthy");
        (await program.Json.GetAsync("/nothing")).Status.ShouldBe(404);

        var members = (await program.Grpc.CallAsync(ServerFixture.MemberList, new MemberListRequest())).Read(MemberListResponse.Parser);
        members.Members.ShouldHaveSingleItem().ClientURLs.ShouldBe(["http://127.0.0.1:2391"]);
    }

    [Fact]
    public async Task Middleware_that_logs_the_bodies_gets_whole_answers()
    {
        await using var program = await WebProgram.StartAsync(
            app => app.UseHttpLogging(),
            services: services => services.AddHttpLogging(logging => logging.LoggingFields = HttpLoggingFields.All),
            log: LoggerFactory.Create(logging => logging.AddProvider(new EnabledLog())));
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") };

        (await program.Grpc.CallAsync(ServerFixture.Put, put)).Read(PutResponse.Parser).Header.Revision.ShouldBe(2);
        (await program.Json.PostAsync("/v3/kv/range", """{"key":"aw=="}""")).Body.ShouldContain("dg==");
    }

    [Fact]
    public async Task A_program_serves_the_web_page_and_its_data_below_a_path()
    {
        await using var program = await WebProgram.StartAsync(app => app.MapActorQuorumDashboard("/admin/quorum").AllowAnonymous());
        (await program.Json.GetAsync("/admin/quorum/")).Body.ShouldContain("<title>ActorQuorum</title>");

        // This redirects, because the page's relative URLs need the trailing slash.
        (await program.Json.GetAsync("/admin/quorum")).Body.ShouldContain("<title>ActorQuorum</title>");
        (await program.Json.GetAsync("/admin/quorum/app.js")).Status.ShouldBe(200);
        (await program.Json.PostAsync("/admin/quorum/v3/kv/range", """{"key":"aw=="}""")).Status.ShouldBe(200);
        (await program.Json.GetAsync("/admin/quorum/nothing")).Status.ShouldBe(404);
        (await program.Json.GetAsync("/")).Status.ShouldBe(404);
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task A_cross_site_request_is_refused_even_if_the_CORS_policy_allows_any_origin()
    {
        await using var program = await WebProgram.StartAsync(
            app => app.UseCors(policy => policy.AllowAnyOrigin().AllowAnyHeader().AllowAnyMethod()),
            services: services => services.AddCors());
        (await program.Json.BrowseAsync(HttpMethod.Post, "/v3/kv/deleterange", null, "https://evil.example")).Status.ShouldBe(403);
        (await program.Json.BrowseAsync(HttpMethod.Get, "/metrics", "evil.example", null)).Status.ShouldBe(403);

        using var frame = new ByteArrayContent(WireClient.Frame(new PutRequest { Key = ByteString.CopyFromUtf8("k") }));
        frame.Headers.ContentType = new("application/grpc");
        frame.Headers.Add("Origin", "https://evil.example");
        (await program.Grpc.SendAsync(HttpMethod.Post, ServerFixture.Put, frame)).Http.ShouldBe(HttpStatusCode.Forbidden);
    }

    [Fact]
    public async Task Large_messages_are_refused()
    {
        await using var program = await WebProgram.StartAsync();
        var value = new byte[3 << 20];
        var reply = await program.Grpc.CallAsync(
            ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(value) });
        (reply.Code, reply.Message).ShouldBe((8, $"grpc: received message larger than max ({value.Length + 8} vs. {2 << 20})"));
        (await program.Json.PostAsync(Put, $$"""{"key":"aw==","value":"{{Convert.ToBase64String(value)}}"}""")).Status.ShouldBe(429);
    }

    [Fact]
    public async Task The_memory_for_clients_is_limited()
    {
        await using var program = await WebProgram.StartAsync(
            options: WebProgram.Options() with { Limits = new() { ClientMemoryBytes = 64 << 10 } });
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[100 << 10]) };
        (await program.Grpc.CallAsync(ServerFixture.Put, put)).Message!.ShouldContain("but this member has memory for 57344");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Unknown_users_are_refused_and_known_ones_log_in()
    {
        await using var program = await WebProgram.StartAsync();
        await CallAsync("/v3/auth/user/add", """{"name":"root","password":"secret"}""");
        await CallAsync("/v3/auth/user/grant", """{"user":"root","role":"root"}""");
        await CallAsync("/v3/auth/enable", "{}");

        (await program.Json.PostAsync(Put, KeyAndValue)).Status.ShouldBe(400);
        (await program.Grpc.CallAsync(ServerFixture.Put, new PutRequest { Key = ByteString.CopyFromUtf8("k") }))
            .Message.ShouldBe("etcdserver: user name is empty");
        (await program.Json.PostAsync("/v3/auth/authenticate", """{"name":"eve","password":"secret"}""")).Status.ShouldBe(400);
        using var login = JsonDocument.Parse(await CallAsync("/v3/auth/authenticate", """{"name":"root","password":"secret"}"""));
        login.RootElement.GetProperty("token").GetString().ShouldNotBeNullOrEmpty();

        async Task<string> CallAsync(string path, string json)
        {
            var reply = await program.Json.PostAsync(path, json);
            reply.Status.ShouldBe(200, reply.Body);
            return reply.Body;
        }
    }

    [Fact]
    public async Task An_open_watch_does_not_delay_shutdown()
    {
        await using var program = await WebProgram.StartAsync(
            services: services => services.Configure<HostOptions>(host => host.ShutdownTimeout = TimeSpan.FromHours(1)));
        await using var watch = await program.Grpc.OpenAsync(
            ServerFixture.Watch, new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("k") } });
        await watch.ReadExactlyAsync(new byte[5]).AsTask().InTime();

        await Should.NotThrowAsync(() => program.StopAsync().InTime());
    }

    [Fact]
    public async Task A_URL_instead_of_the_host_is_accepted_from_old_versions_of_etcdctl()
    {
        await using var program = await WebProgram.StartAsync();
        var kestrel = program.Services.GetRequiredService<IOptions<KestrelServerOptions>>().Value;
        kestrel.RequestHeaderEncodingSelector(":authority").ShouldNotBeNull()
            .GetString("http://127.0.0.1:2391"u8).ShouldBe("127.0.0.1:2391");
        kestrel.RequestHeaderEncodingSelector(":authority")!.GetString("127.0.0.1:2391,127.0.0.1:2392"u8).ShouldBe("127.0.0.1:2391");
        kestrel.RequestHeaderEncodingSelector("host").ShouldBeNull();
    }

    [Fact]
    public async Task A_client_address_that_differs_from_the_listening_address_is_logged()
    {
        var log = new RecordingLoggers();
        await using var program = await WebProgram.StartAsync(log: log);
        log.Lines.ShouldContain(line => line.StartsWith(
            "Information: n1 reports the client address 127.0.0.1:2391, but this application is listening on http://",
            StringComparison.Ordinal));
    }

    [Fact]
    public void Settings_that_need_a_standalone_server_are_refused()
    {
        Map(WebProgram.Options() with { Server = new() { AdminAddress = "127.0.0.1:1" } })
            .Message.ShouldStartWith("server.admin-address cannot be used with MapActorQuorum");
        Map(WebProgram.Options() with { Server = new() { Tls = new() { Certificate = "n1.pem" } } })
            .Message.ShouldStartWith("server.tls cannot be used with MapActorQuorum");
        Map(null).Message.ShouldStartWith("There is no node to serve: call builder.Services.AddActorQuorum");

        static InvalidOperationException Map(NodeOptions? options)
        {
            var builder = WebApplication.CreateSlimBuilder();
            if (options is not null) builder.Services.AddActorQuorum(options);
            using var app = (IDisposable)builder.Build();
            return Should.Throw<InvalidOperationException>(() => ((WebApplication)app).MapActorQuorum());
        }
    }

    /// <summary>The middleware wraps a body only if its log is enabled.</summary>
    private sealed class EnabledLog : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<T>(T state)
            where T : notnull => null;

        public void Log<T>(LogLevel logLevel, EventId eventId, T state, Exception? exception, Func<T, Exception?, string> formatter)
        {
        }

        public void Dispose()
        {
        }
    }
}
