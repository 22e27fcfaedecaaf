using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

[Collection(SharedCluster.Name)]
public sealed class TxnTests(ThreeNodes three)
{
    private const string Script = """
        value("txn/a") = "1"
        version("txn/none") = "0"

        put txn/b "two words"
        get txn/ --prefix
        del txn/c

        get "txn/a"


        """;

    private static readonly string? Etcdctl = CliProcess.Find("etcdctl");

    private readonly RealCluster _cluster = three.Cluster;

    [Fact]
    public async Task The_failure_requests_run_unless_all_compares_are_true()
    {
        await _cluster.Nodes[0].PutAsync("txn/a", "1");
        (await TxnAsync(Script)).ShouldBe("SUCCESS\n\nOK\n\ntxn/a\n1\ntxn/b\ntwo words\n\n0");

        await _cluster.Nodes[0].PutAsync("txn/a", "2");
        (await TxnAsync(Script)).ShouldBe("FAILURE\n\ntxn/a\n2");
        (await TxnAsync(Script, "-o", "table")).ShouldMatch(
            @"^FAILURE at revision \d+\n╭─+┬[─┬]+╮\n│ key   │ value │ version │ created │ modified │\n[├┼─┤]+\n"
            + @"│ txn/a │ 2     │ \d+ +│ \d+ +│ \d+ +│\n[╰┴─╯]+\n1 of 1 key at revision \d+$");
        (await TxnAsync(Script, "-o", "json")).ShouldMatch(
            """^\{"header":\{.*\},"responses":\[\{"Response":\{"response_range":\{"header":\{"revision":\d+\}"""
            + ""","kvs":\[\{"key":"dHhuL2E=",.*"value":"Mg=="\}\],"count":1\}\}\}\]\}$""");
    }

    [SkippableFact]
    public async Task Etcdctl_reads_the_same_script_and_prints_the_same()
    {
        Skip.If(Etcdctl is null, "etcdctl (Debian: etcd-client) is not installed.");
        foreach (var value in (string[])["1", "2"])
        {
            await _cluster.Nodes[0].PutAsync("txn/a", value);
            var theirs = await RunWithInputAsync(CliProcess.StartProgram(Etcdctl!, $"--endpoints={_cluster.Endpoints}", "txn"), Script);
            (await TxnAsync(Script)).ShouldBe(theirs.Output, theirs.ToString());
        }
    }

    [Fact]
    public async Task An_error_in_a_file_is_reported_with_its_line()
    {
        using var folder = new ScratchFolder();
        var good = folder.Write("good.txt", "\nput file yes\n");
        var wrong = folder.Write("wrong.txt", "\nput file no\nset file no\n");

        (await CliProcess.RunAsync("txn", good, "--endpoints", _cluster.Endpoints)).Output.ShouldBe("SUCCESS\n\nOK");
        var refused = await CliProcess.RunAsync("txn", wrong, "--endpoints", _cluster.Endpoints);
        refused.ExitCode.ShouldBe(2);
        refused.Errors.ShouldBe("aq: line 3 of the transaction, 'set file no': 'set' is not a request: use put, get or del.");
        (await _cluster.Nodes[0].GetAsync("file")).ShouldBe("yes");
    }

    [Fact]
    public async Task A_transaction_that_the_server_refuses_exits_with_code_1()
    {
        var refused = await RunWithInputAsync(CliProcess.Start("txn", "--endpoints", _cluster.Endpoints), "\nput twice a\nput twice b\n");

        refused.ExitCode.ShouldBe(1);
        refused.Errors.ShouldContain("duplicate key given in txn request");
    }

    private static async Task<CliProcess> RunWithInputAsync(CliProcess process, string script)
    {
        process.Type(script);
        process.CloseInput();
        return await CliProcess.RunAsync(process);
    }

    private async Task<string> TxnAsync(string script, params string[] arguments)
    {
        var result = await RunWithInputAsync(CliProcess.Start(["txn", .. arguments, "--endpoints", _cluster.Endpoints]), script);
        result.ExitCode.ShouldBe(0, result.ToString());
        return result.Output;
    }
}
