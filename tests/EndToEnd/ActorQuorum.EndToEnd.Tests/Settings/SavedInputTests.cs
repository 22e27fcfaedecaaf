using System.Text;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>Transactions, passwords and arguments as Windows and its editors save them.</summary>
public sealed class SavedInputTests : IDisposable
{
    private readonly ScratchFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_transaction_and_a_password_with_a_byte_order_mark_work_like_clean_ones()
    {
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        var aq = new WithVariables($"AQ_ENDPOINTS={cluster.Endpoints}");
        byte[] txn = [0xFF, 0xFE, .. Encoding.Unicode.GetBytes("version(\"a\") = \"0\"\r\n\r\nput a Köln\r\n")];

        (await RunWithInputAsync(txn, $"txn --endpoints {cluster.Endpoints}")).Output.ShouldStartWith("SUCCESS");
        var added = await RunWithInputAsync([.. "\uFEFFgeheim\r\n"u8], $"user add root --endpoints {cluster.Endpoints}");
        added.ExitCode.ShouldBe(0, added.ToString());
        await aq.SucceedAsync("user", "grant-role", "root", "root");
        await aq.SucceedAsync("auth", "enable");

        var read = await aq.RunAsync("get", "a", "--user", "root:geheim");
        read.Output.ShouldBe("a\nKöln", read.ToString());
    }

    [Theory]
    [InlineData("\nput a Köln\n", "txn", "line 2 has a byte that is not valid UTF-8")]
    [InlineData("version(\"a\") = \"0\"\n\n\nput a 1\n\nput a 2\n", "txn", "'put a 2', is after its third part")]
    [InlineData("Köln\n", "user add me", "line 1 has a byte that is not valid UTF-8")]
    [InlineData("s\0e\0", "user add me", "line 1 has a zero byte")]
    [InlineData("\nsecret\n", "user add me", "the first line of standard input is blank")]
    [InlineData("", "put a $'K\\xf6ln'", "argument 3 has a byte that is not valid UTF-8")]
    [InlineData("", "lock a echo -n hi", "-n needs --config")]
    [InlineData("", "put a --file /dev/zero", "exceeds the limit of 67108864 bytes")]
    [InlineData("", "user add me </dev/zero", "larger than 65536 bytes")]
    public async Task Ambiguous_input_is_refused_before_any_call(string latin1, string command, string message)
    {
        var unused = FreePorts.Client(FreePorts.BasePort(), 1);
        var run = await RunWithInputAsync(Encoding.Latin1.GetBytes(latin1), $"{command} --endpoints {unused}");

        run.ExitCode.ShouldBe(2, run.ToString());
        run.Errors.ShouldContain(message);
    }

    private Task<CliProcess> RunWithInputAsync(byte[] input, string command)
    {
        var file = Path.Combine(_folder.Path, "input");
        File.WriteAllBytes(file, input);
        return CliProcess.RunAsync(
            CliProcess.StartProgram("bash", "-c", $"exec dotnet \"$0\" <\"$1\" {command}", CliProcess.Library, file));
    }
}
