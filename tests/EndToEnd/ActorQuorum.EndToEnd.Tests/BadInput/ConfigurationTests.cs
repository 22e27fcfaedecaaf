using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.BadInput;

public sealed class ConfigurationTests : IDisposable
{
    private const string ValidConfig =
        "actorquorum { node.name = n1\n cluster { id = x, members { n1 { peer = \"127.0.0.1:7101\", client = \"127.0.0.1:2391\" } } }\n";

    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("an unknown key", ValidConfig + "election.hartbeat = 50ms }", "heartbeat")]
    [InlineData("an unclosed brace", ValidConfig, ":")]
    [InlineData("no number", ValidConfig + "election.heartbeat = soon }", "heartbeat")]
    [InlineData("no members", "actorquorum { node.name = n1, cluster.id = x }", "members")]
    [InlineData("bytes", "\0\u0001\u0002{{{{", ":")]
    public async Task An_invalid_file_exits_with_code_2_and_reports_the_line(string what, string text, string hint)
    {
        var file = _folder.Write("wrong.conf", text);

        var run = await CliProcess.RunAsync("run", "-c", file);

        run.ExitCode.ShouldBe(2, $"{what}: {run}");
        run.Errors.ShouldContain("wrong.conf:");
        run.Errors.ShouldContain(hint);
        run.Errors.ShouldNotContain("\n");
    }

    [Fact]
    public async Task An_unknown_member_name_exits_with_code_2()
    {
        var run = await CliProcess.RunAsync("run", "-c", _folder.Write("sound.conf", ValidConfig + "}"), "-n", "n7");

        run.ExitCode.ShouldBe(2, run.ToString());
        run.Errors.ShouldContain("n7");
    }
}
