using ActorQuorum.Client.Calls;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands;

[Collection(SharedCluster.Name)]
public sealed class ExitCodeTests(ThreeNodes three)
{
    private readonly RealCluster _cluster = three.Cluster;

    [Fact]
    [Trait("Row", "RN-2")]
    public async Task A_value_with_a_leading_at_sign_is_not_a_file()
    {
        (await CliAsync("put", "cmd/a", "@two")).Output.ShouldBe("OK");
        (await CliAsync("get", "cmd/a", "--serializable")).Output.ShouldBe("cmd/a\n@two");
    }

    [Fact]
    public async Task A_value_with_a_leading_dash_is_written_after_two_dashes()
    {
        (await CliProcess.RunAsync("put", "--endpoints", _cluster.Endpoints, "balance", "--", "-5")).Output.ShouldBe("OK");
        (await CliProcess.RunAsync("put", "--endpoints", _cluster.Endpoints, "--", "-dashed", "-5")).Output.ShouldBe("OK");
        (await CliAsync("get", "balance")).Output.ShouldBe("balance\n-5");
        (await CliProcess.RunAsync("get", "--endpoints", _cluster.Endpoints, "--", "-dashed")).Output.ShouldBe("-dashed\n-5");
    }

    [Fact]
    public async Task A_value_may_come_from_standard_input()
    {
        var put = CliProcess.Start("put", "from-input", "--file", "-", "--endpoints", _cluster.Endpoints);
        put.Type("two\nlines");
        put.CloseInput();

        (await CliProcess.RunAsync(put)).Output.ShouldBe("OK");
        (await CliAsync("get", "from-input", "--print-value-only")).Output.ShouldBe("two\nlines\n");
    }

    [Theory]
    [InlineData("AQ_ENDPOINTS")]
    [InlineData("ETCDCTL_ENDPOINTS")]
    public async Task Endpoints_can_come_from_a_variable(string variable)
    {
        var put = await CliProcess.RunAsync(CliProcess.StartProgram(
            "env", $"{variable}={_cluster.Endpoints}", "dotnet", CliProcess.Library, "put", "from-variable", "1"));
        put.Output.ShouldBe("OK", put.ToString());

        var result = await CliProcess.RunAsync(
            CliProcess.StartProgram("env", $"{variable}=here", "dotnet", CliProcess.Library, "get", "a"));
        (result.ExitCode, result.Errors).ShouldBe((2, $"aq: {variable}: 'here' is not host:port, such as 127.0.0.1:2391."));
    }

    [Theory]
    [InlineData("statsu", "aq: aq has no command 'statsu'. Did you mean 'status'? Try: aq --help")]
    [InlineData("member ad n4", "aq: member has no command 'ad'. Did you mean 'add'? Try: aq member --help")]
    [InlineData("something", "aq: aq has no command 'something'. Try: aq --help")]
    public async Task A_misspelled_command_gets_a_suggestion(string line, string error)
    {
        var refused = await CliProcess.RunAsync(line.Split(' '));
        (refused.ExitCode, refused.Errors).ShouldBe((2, error));
    }

    [Fact]
    public async Task Status_shows_the_leader_and_why_an_endpoint_does_not_answer()
    {
        var status = await CliProcess.RunAsync("status", "--endpoints", _cluster.Endpoints + ",127.0.0.1:1");

        status.ExitCode.ShouldBe(0);
        status.Output.Split('\n').Count(line => line.Contains(" leader ", StringComparison.Ordinal)).ShouldBe(1);
        status.Output.Split('\n').Count(line => line.Contains(" follower ", StringComparison.Ordinal)).ShouldBe(2);
        status.Output.ShouldContain("refused");
    }

    [Theory]
    [InlineData("foo")]
    [InlineData("put", "only-a-key")]
    [InlineData("get", "key", "--endpoints", "nowhere")]
    [InlineData("get", "key", "--timeout", "soon")]
    [InlineData("get", "")]
    [InlineData("get", "key", "--prefx")]
    [InlineData("put", "key", "--prev-vk")]
    [InlineData("del", "--prefx", "--prefix")]
    [InlineData("txn", "no-such-file.txt")]
    [InlineData("get", "key", "--namespace", "a/b")]
    [InlineData("debug")]
    [InlineData("completion", "csh")]
    [InlineData("cluster", "--nodes", "10")]
    [InlineData("run")]
    [InlineData("run", "-c", "no-such-file.conf")]
    public async Task An_invalid_command_line_exits_with_code_2_and_a_one_line_error(params string[] arguments)
    {
        var result = await CliProcess.RunAsync(arguments);

        result.ExitCode.ShouldBe(2, result.ToString());
        result.Errors.ShouldStartWith("aq: ");
        result.Errors.ShouldNotContain("\n");
    }

    [Fact]
    public async Task A_request_over_the_limit_fails_with_1()
    {
        var leader = await _cluster.LeaderAsync();
        var tooLarge = await Should.ThrowAsync<CallFailedException>(() => leader.PutAsync("large", new string('x', 2 << 20)));

        tooLarge.Failure.ShouldBe(CallFailure.Rejected);
        (await CliAsync("put", "after-the-large-one", "1")).Output.ShouldBe("OK");
    }

    private Task<CliProcess> CliAsync(params IEnumerable<string> arguments) =>
        CliProcess.RunAsync([.. arguments, "--endpoints", _cluster.Endpoints]);
}
