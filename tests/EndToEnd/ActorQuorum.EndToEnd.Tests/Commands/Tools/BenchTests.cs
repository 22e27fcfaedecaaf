using System.Text.Json;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Tools;

public sealed class BenchTests(ThreeNodes three) : IClassFixture<ThreeNodes>
{
    private const int OtherKeys = 20;

    private readonly RealCluster _cluster = three.Cluster;

    [Theory]
    [Trait("Length", "medium")]
    [InlineData("mixed", 100)]
    [InlineData("put", 300_000)]
    [InlineData("get", 300_000)]
    public async Task Every_kind_of_load_runs_without_errors(string kind, int valueBytes)
    {
        using var json = await BenchAsync(_cluster.Endpoints, kind, "--value-bytes", $"{valueBytes}");
        var result = json.RootElement;

        result.GetProperty("errors").GetInt64().ShouldBe(0, result.ToString());
        result.GetProperty("not_found").GetInt64().ShouldBe(0);
        result.GetProperty("unanswered").GetInt64().ShouldBe(0);
        result.GetProperty("connections").GetInt32().ShouldBe(4);
        foreach (var row in kind == "mixed" ? (string[])["put", "get", "both"] : [kind])
        {
            var latencies = result.GetProperty(row);
            latencies.GetProperty("requests").GetInt64().ShouldBePositive();
            latencies.GetProperty("per_second").GetDouble().ShouldBePositive();
            latencies.GetProperty("p50_ms").GetDouble().ShouldBeLessThanOrEqualTo(latencies.GetProperty("p99_ms").GetDouble());
            latencies.GetProperty("p99_ms").GetDouble().ShouldBeLessThanOrEqualTo(latencies.GetProperty("max_ms").GetDouble());
        }
    }

    [Fact]
    public async Task Bench_reads_its_endpoints_from_the_environment()
    {
        var result = await CliProcess.RunAsync(CliProcess.StartProgram(
            "env", "AQ_ENDPOINTS=here", "dotnet", CliProcess.Library, "bench", "put", "--seconds", "0.1", "--warmup", "0"));
        result.Errors.ShouldContain("AQ_ENDPOINTS: 'here' is not host:port");
    }

    [Fact]
    public async Task A_stopped_endpoint_is_reported_and_replaced_by_the_next()
    {
        using var json = await BenchAsync("127.0.0.1:1," + _cluster.Endpoints, "put");

        json.RootElement.GetProperty("put").GetProperty("requests").GetInt64().ShouldBePositive();
        json.RootElement.GetProperty("errors").GetInt64().ShouldBePositive();
        json.RootElement.GetProperty("reasons")[0].GetProperty("reason").GetString().ShouldBe("127.0.0.1:1: Connection refused");
    }

    [Fact]
    public async Task A_benchmark_without_any_answer_fails_in_one_line()
    {
        var result = await CliProcess.RunAsync("bench", "get", "--seconds", "0.5", "--endpoints", "127.0.0.1:1");
        result.ExitCode.ShouldBe(3);
        result.Errors.ShouldContain(
            "0 of 10000 keys were written during setup, then no write succeeded for 5 s: 127.0.0.1:1: Connection refused");
    }

    [Fact]
    public async Task An_interrupted_benchmark_prints_its_results()
    {
        var bench = CliProcess.Start(
            "bench", "put", "--seconds", "600", "--warmup", "0", "--clients", "2", "-o", "simple", "--endpoints", _cluster.Endpoints);
        await Poll.UntilAsync(
            "the benchmark has written more keys than the other tests", async () => await BenchKeysAsync() > OtherKeys, bench.ToString);
        Signals.Send(bench.Id, Signals.Interrupt);

        var result = await CliProcess.RunAsync(bench);
        result.ExitCode.ShouldBe(0, result.ToString());
        result.Output.ShouldMatch(@"^put\.requests: [1-9]");
    }

    [Theory]
    [InlineData("bench", "burn")]
    [InlineData("bench", "put", "--clients", "0")]
    [InlineData("bench", "put", "--clients", "2", "--connections", "3")]
    [InlineData("bench", "put", "--value-bytes", "2000000")]
    [InlineData("bench", "put", "--seconds", "0")]
    [InlineData("bench", "mixed", "--reads", "100")]
    public async Task Invalid_options_are_refused_before_anything_is_sent(params string[] arguments)
    {
        var result = await CliProcess.RunAsync(arguments);

        result.ExitCode.ShouldBe(2, result.ToString());
        result.Errors.ShouldStartWith("aq: ");
    }

    private async Task<int> BenchKeysAsync()
    {
        var count = await CliProcess.RunAsync(
            "get", "", "--prefix", "--count-only", "--namespace", "bench", "--endpoints", _cluster.Endpoints);
        return int.Parse(count.Output, System.Globalization.CultureInfo.InvariantCulture);
    }

    private static async Task<JsonDocument> BenchAsync(string endpoints, params string[] arguments)
    {
        var result = await CliProcess.SucceedAsync(
        [
            "bench", .. arguments, "--seconds", "3", "--warmup", "0", "--clients", "8", "--connections", "4",
            "--keys", $"{OtherKeys}", "-o", "json", "--endpoints", endpoints,
        ]);
        return JsonDocument.Parse(result.Output);
    }
}
