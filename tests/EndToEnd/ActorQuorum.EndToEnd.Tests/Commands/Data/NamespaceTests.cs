using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Data;

[Trait("Row", "RN-2")]
public sealed class NamespaceTests(OneNode server) : IClassFixture<OneNode>
{
    private readonly RealCluster _cluster = server.Cluster;

    [Fact]
    public async Task A_key_has_its_own_value_in_each_namespace()
    {
        await CliAsync("put", "color", "red");
        await CliAsync("put", "color", "blue", "--namespace", "shop");
        await CliAsync("put", "colour", "green", "--namespace", "shop");

        (await CliAsync("get", "color")).ShouldBe("color\nred");
        (await CliAsync("get", "color", "--namespace", "default")).ShouldBe("color\nred");
        (await CliAsync("get", "color", "--namespace", "shop")).ShouldBe("color\nblue");
        (await CliAsync("get", "", "--prefix", "--namespace", "shop")).ShouldBe("color\nblue\ncolour\ngreen");
        (await CliAsync("get", "", "--prefix", "--namespace", "bookshop")).ShouldBe("");
        (await _cluster.Nodes[0].GetAsync("color")).ShouldBe("red");

        (await CliAsync("get", "", "--prefix")).ShouldBe("color\nred");
        (await CliAsync("get", "a", "--from-key")).ShouldBe("color\nred");
        (await RunWithInputAsync("value(\"color\") = \"blue\"\n\ndel color --prev-kv\n\n\n", "txn", "--namespace", "shop", "-i"))
            .ShouldBe("SUCCESS\n\n1\ncolor\nblue");
        (await CliAsync("del", "", "--prefix")).ShouldBe("1");
        (await CliAsync("get", "", "--prefix", "--namespace", "shop")).ShouldBe("colour\ngreen");
    }

    private Task<string> CliAsync(params string[] arguments) => RunWithInputAsync(null, arguments);

    private async Task<string> RunWithInputAsync(string? input, params string[] arguments)
    {
        var process = CliProcess.Start([.. arguments, "--endpoints", _cluster.Endpoints]);
        if (input is not null)
        {
            process.Type(input);
            process.CloseInput();
        }

        var result = await CliProcess.RunAsync(process);
        result.ExitCode.ShouldBe(0, result.ToString());
        return result.Output;
    }
}
