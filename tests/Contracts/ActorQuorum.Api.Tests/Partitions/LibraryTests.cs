using System.IO.Pipelines;
using System.Net;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Hosting;
using ActorQuorum.TestKit.Searches;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http;
using Microsoft.Extensions.Options;
using Polly;
using static ActorQuorum.Api.Tests.Partitions.SearchTests;

namespace ActorQuorum.Api.Tests.Partitions;

/// <summary>Common libraries work in a search, or its message names the line to change.</summary>
public sealed class LibraryTests
{
    private static readonly Uri s_address = new("http://rates.test/");

    [Fact]
    public void The_standard_resilience_handler_retries_with_seeded_jitter() => FaultSearch.Run(Alone(async program =>
    {
        var server = new FakeServer(program.Time) { Failures = 2 };
        var http = await StartClientAsync(program, server, client => client.AddStandardResilienceHandler());
        await program.Store.PutAsync("rate", await http.GetStringAsync(s_address));
        server.Requests.ShouldBe(3);
    }), Quick);

    [Theory]
    [InlineData(2)]
    [InlineData(100)]
    public void The_timeout_of_a_hosts_HttpClient_expires_in_virtual_time(int seconds) => FaultSearch.Run(Alone(async program =>
    {
        var http = await StartClientAsync(program, new(program.Time) { Latency = TimeSpan.FromHours(1) }, _ => { });
        http.Timeout.ShouldBe(TimeSpan.FromSeconds(100));
        if (seconds != 100) http.Timeout = TimeSpan.FromSeconds(seconds);
        var start = program.Time.GetTimestamp();
        var request = http.GetAsync(s_address);
        (await Assert.ThrowsAsync<TaskCanceledException>(() => request)).InnerException.ShouldBeOfType<TimeoutException>();
        program.Time.GetElapsedTime(start).TotalSeconds.ShouldBe(seconds, tolerance: 0.1);
    }), Quick);

    [Fact]
    public void A_hosts_HttpClient_reads_JSON() => FaultSearch.Run(Alone(async program =>
    {
        var http = await StartClientAsync(program, new(program.Time) { Latency = TimeSpan.FromSeconds(1) }, _ => { });
        (await http.GetFromJsonAsync<int>(s_address)).ShouldBe(7);
    }), Quick);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_timeout_also_covers_the_body_of_a_response(bool isJson) => FaultSearch.Run(Alone(async program =>
    {
        var http = await StartClientAsync(program, new(program.Time) { NeverSendsBody = true }, _ => { });
        var start = program.Time.GetTimestamp();
        Task request = isJson ? http.GetFromJsonAsync<int>(s_address) : http.GetStringAsync(s_address);
        (await Assert.ThrowsAsync<TaskCanceledException>(() => request)).InnerException.ShouldBeOfType<TimeoutException>();
        program.Time.GetElapsedTime(start).TotalSeconds.ShouldBe(100, tolerance: 0.1);
    }), Quick);

    /// <summary>Grpc.Net.ClientFactory rejects such actions, or warns of them.</summary>
    [Fact]
    public void A_host_adds_no_action_to_an_HttpClient() => FaultSearch.Run(Alone(async program =>
    {
        await StartClientAsync(program, new(program.Time), _ => { });
        program.Services.GetRequiredService<IOptionsMonitor<HttpClientFactoryOptions>>().Get("rates").HttpClientActions.ShouldBeEmpty();
    }), Quick);

    [Fact]
    public void A_configured_timeout_that_is_switched_off_later_applies_only_to_other_clients() => FaultSearch.Run(Alone(async program =>
    {
        var http = await StartClientAsync(
            program, new(program.Time) { Latency = TimeSpan.FromSeconds(8) },
            client => client.ConfigureHttpClient(http => http.Timeout = TimeSpan.FromSeconds(5)));
        using var other = program.Services.GetRequiredService<IHttpClientFactory>().CreateClient("rates");
        http.Timeout.ShouldBe(TimeSpan.FromSeconds(5));
        http.Timeout = Timeout.InfiniteTimeSpan;
        (await http.GetAsync(s_address)).StatusCode.ShouldBe(HttpStatusCode.OK);
        await Assert.ThrowsAsync<TaskCanceledException>(() => other.GetAsync(s_address));
    }), Quick);

    [Fact]
    public void The_timeout_of_any_other_HttpClient_expires_in_virtual_time() => FaultSearch.Run(Alone(async program =>
    {
        using var http = new HttpClient(new FakeServer(program.Time) { Latency = TimeSpan.FromHours(1) });
        var start = program.Time.GetTimestamp();
        await Assert.ThrowsAsync<TaskCanceledException>(() => http.GetAsync(s_address));
        program.Time.GetElapsedTime(start).TotalSeconds.ShouldBe(100, tolerance: 0.1);
    }), Quick);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_Polly_pipeline_retries_on_either_clock(bool usesSystemClock) =>
        FaultSearch.Run(Alone(program => RetryAsync(program, usesSystemClock ? null : program.Time)), Quick);

    [Fact]
    public void Random_Shared_depends_only_on_the_seed()
    {
        Draw(seed: 1).ShouldBe(Draw(seed: 1));
        Draw(seed: 1).ShouldNotBe(Draw(seed: 2));

        static long Draw(ulong seed) => new SimulatedCluster(nodes: 1, seed).Run(async _ => Random.Shared.NextInt64());
    }

    private static async Task RetryAsync(ProgramContext program, TimeProvider? time)
    {
        var attempts = 0;
        var pipeline = new ResiliencePipelineBuilder { TimeProvider = time }.AddRetry(new() { UseJitter = true }).Build();
        await pipeline.ExecuteAsync(async token =>
        {
            if (attempts++ == 0) throw new IOException();
            await program.Store.PutAsync("attempts", $"{attempts}", token);
        });
    }

    private static async Task<HttpClient> StartClientAsync(ProgramContext program, FakeServer server, Action<IHttpClientBuilder> configure)
    {
        await program.StartHostAsync(builder =>
            configure(builder.Services.AddHttpClient("rates").ConfigurePrimaryHttpMessageHandler(() => server)));
        return program.Services.GetRequiredService<IHttpClientFactory>().CreateClient("rates");
    }

    private sealed class FakeServer(TimeProvider time) : HttpMessageHandler
    {
        public int Failures { get; init; }

        public TimeSpan Latency { get; init; }

        public bool NeverSendsBody { get; init; }

        public int Requests { get; private set; }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            await Task.Delay(Latency, time, cancellationToken);
            return new(Requests++ < Failures ? HttpStatusCode.ServiceUnavailable : HttpStatusCode.OK)
            {
                Content = NeverSendsBody ? new StreamContent(new Pipe().Reader.AsStream()) : new StringContent("7"),
            };
        }
    }
}
