using ActorQuorum.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>Environment variables and flags override a HOCON file, although a host has added them before the file.</summary>
public sealed class HoconPrecedenceTests : IDisposable
{
    private const string Settings = """
        shop { title = file, size = file }
        actorquorum {
          node { name = n1, data-dir = from-file }
          cluster { id = shop, members.n1 { peer = "127.0.0.1:7101", client = "127.0.0.1:2391" } }
        }
        """;

    private readonly string _file = Path.GetTempFileName();
    private readonly string _prefix = $"TEST{Guid.NewGuid():N}_";
    private readonly List<string> _variables = [];

    public HoconPrecedenceTests() => File.WriteAllText(_file, Settings);

    public void Dispose()
    {
        File.Delete(_file);
        _variables.ForEach(name => Environment.SetEnvironmentVariable(name, null));
    }

    [Theory]
    [InlineData(null, null, "from-file")]
    [InlineData("from-variable", null, "from-variable")]
    [InlineData(null, "from-flag", "from-flag")]
    [InlineData("from-variable", "from-flag", "from-flag")]
    public void A_flag_overrides_a_variable_which_overrides_the_file(string? variable, string? flag, string expected)
    {
        SetVariable("ACTORQUORUM__NODE__DATA_DIR", variable);
        SetVariable("SHOP__TITLE", variable);
        using var configuration = new ConfigurationManager();
        configuration.AddEnvironmentVariables(_prefix)
            .AddCommandLine(flag is null ? [] : [$"--ActorQuorum:Node:DataDir={flag}", $"--shop:title={flag}"]);

        configuration.AddHoconFile(_file);

        NodeOptionsReader.Read(configuration).DataDirectory.ShouldEndWith(expected);
        configuration["shop:title"].ShouldBe(flag ?? variable ?? "file");
    }

    [Fact]
    public void In_a_host_the_file_overrides_only_earlier_files_and_values()
    {
        var builder = Host.CreateApplicationBuilder(["--actorquorum:node:data-dir=from-flag", "--actorquorum:cluster:id=flag"]);
        using var configuration = builder.Configuration;
        configuration.AddJsonStream(new MemoryStream("""{"shop":{"size":"json","color":"json"}}"""u8.ToArray()));
        configuration["shop:owner"] = "code";

        configuration.AddHoconFile(_file);
        configuration["actorquorum:cluster:id"] = "code";

        (configuration["shop:size"], configuration["shop:color"], configuration["shop:owner"]).ShouldBe(("file", "json", "code"));
        var options = NodeOptionsReader.Read(configuration);
        options.DataDirectory.ShouldEndWith("from-flag");
        options.ClusterName.ShouldBe("code");
        NodeOptionsReader.Read(configuration.GetSection("actorquorum")).DataDirectory.ShouldEndWith("from-flag");
    }

    [Fact]
    public void A_variable_does_not_change_the_spelling_of_a_members_name_from_which_the_cluster_id_is_derived()
    {
        SetVariable("ACTORQUORUM__CLUSTER__MEMBERS__N1__PEER", "127.0.0.1:7999");

        var options = NodeOptionsReader.Read(new ConfigurationBuilder().AddEnvironmentVariables(_prefix).AddHoconFile(_file).Build());

        options.Members.ShouldHaveSingleItem().ShouldBe(new("n1", "127.0.0.1:7999", "127.0.0.1:2391"));
    }

    private void SetVariable(string name, string? value)
    {
        _variables.Add(_prefix + name);
        Environment.SetEnvironmentVariable(_prefix + name, value);
    }
}
