// A web service whose replicas share settings, cookies, locks and one background job. docs/dotnet/client.md introduces it.
using System.Security.Claims;
using ActorQuorum;
using ActorQuorum.Client;
using Medallion.Threading;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.Extensions.Options;
using OpenTelemetry;

var builder = WebApplication.CreateSlimBuilder(args);
var leaveDelay = TimeSpan.FromSeconds(builder.Configuration.GetValue("Shop:LeaveSeconds", 2));
builder.AddQuorumClient(builder.Configuration.GetConnectionString("quorum") ?? "127.0.0.1:2391,127.0.0.1:2392,127.0.0.1:2393");
builder.AddQuorumConfiguration("settings/", JsonSettings.AsSections);
builder.Services.AddQuorumLocks();
builder.Services.AddLeaderHostedService<Reports>("reports");
builder.Services.AddQuorumRegistration("shop", new() { LeaveDelay = leaveDelay }).AddQuorumDiscovery();
builder.Services.AddDataProtection().PersistKeysToQuorum();
builder.Services.AddHealthChecks().AddActorQuorum();

builder.Services.Configure<ShopOptions>(builder.Configuration.GetSection("Shop"));
builder.Services.AddAuthentication().AddCookie();
builder.Services.AddHttpClient(Options.DefaultName).UseSocketsHttpHandler((sockets, _) => sockets.UseProxy = false);
if (builder.Configuration["OTEL_EXPORTER_OTLP_ENDPOINT"] is not null)
{
    builder.Services.AddOpenTelemetry().UseOtlpExporter()
        .WithTracing(tracing => tracing.AddSource(QuorumClient.TelemetryName))
        .WithMetrics(metrics => metrics.AddMeter(QuorumClient.TelemetryName));
}

var app = builder.Build();
app.MapHealthChecks("/ready");
app.MapGet("/", (IOptionsMonitor<ShopOptions> shop) => shop.CurrentValue.ToString());

// Any replica answers /any, and names the one that discovery has chosen.
app.MapGet("/replica", () => $"{Environment.ProcessId}");
app.MapGet("/any", (HttpClient http) => http.GetStringAsync(new Uri("http://shop/replica")));

// A real shop would check a password first.
app.MapPost("/login/{name}", (HttpContext http, string name) =>
    http.SignInAsync(new(new ClaimsIdentity([new(ClaimTypes.Name, name)], CookieAuthenticationDefaults.AuthenticationScheme))));
app.MapGet("/me", (ClaimsPrincipal user) => user.Identity?.Name ?? "nobody");

// Two exports can run at a time, on all replicas together. A stocktaking waits for them, and holds up later ones.
app.MapPost("/export", async (IDistributedSemaphoreProvider semaphores, IDistributedReaderWriterLockProvider locks, int milliseconds) =>
{
    await using var place = await semaphores.AcquireSemaphoreAsync("exports", maxCount: 2);
    await using var stock = await locks.AcquireReadLockAsync("stock");
    using var lost = CancellationTokenSource.CreateLinkedTokenSource(place.HandleLostToken, stock.HandleLostToken);
    return await WorkAsync(milliseconds, lost.Token);
});
app.MapPost("/stocktaking", async (IDistributedReaderWriterLockProvider locks, int milliseconds) =>
{
    await using var stock = await locks.AcquireWriteLockAsync("stock");
    return await WorkAsync(milliseconds, stock.HandleLostToken);
});
app.Run();

// Returns when the work began and ended, by the machine's clock.
static async Task<string> WorkAsync(int milliseconds, CancellationToken lost)
{
    var start = System.Diagnostics.Stopwatch.GetTimestamp();
    await Task.Delay(Math.Clamp(milliseconds, 0, 60_000), lost);
    return $"{start} {System.Diagnostics.Stopwatch.GetTimestamp()}";
}

internal sealed class ShopOptions
{
    public string Offer { get; set; } = "nothing";

    public int Discount { get; set; }

    public override string ToString() => $"{Discount} % off {Offer}";
}

internal sealed class Reports(LeaderTerm term) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (true)
        {
            Console.WriteLine($"a report with token {term.Number}");
            await Task.Delay(TimeSpan.FromSeconds(10), stoppingToken);
        }
    }
}
