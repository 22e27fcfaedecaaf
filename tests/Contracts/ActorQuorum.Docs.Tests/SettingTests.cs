using System.Text;
using ActorQuorum.Configuration;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Docs.Tests;

/// <summary>Reads each HOCON and JSON snippet as a node does. An unknown key or an invalid value is an error.</summary>
public sealed class SettingTests
{
    /// <summary>The required settings. The snippet is appended, so it can override them.</summary>
    private const string Node = """
        actorquorum { node.name = n1, cluster { id = docs, members.n1 { peer = "127.0.0.1:7101", client = "127.0.0.1:2391" } } }

        """;

    public static TheoryData<string> HoconPlaces => [.. CodeBlock.In("hocon").Select(block => block.Place)];

    public static TheoryData<string> JsonPlaces =>
        [.. CodeBlock.In("json").Where(block => !block.Text.Contains("ConnectionStrings")).Select(block => block.Place)];

    [Theory]
    [MemberData(nameof(HoconPlaces))]
    public void A_node_accepts_each_HOCON_snippet(string place)
    {
        using var folder = ScratchFolder.InTemp();
        var snippet = CodeBlock.In("hocon").Single(block => block.Place == place).Text;
        var file = folder.Write("snippet.conf", Node + snippet);
        if (!OperatingSystem.IsLinux() && snippet.Contains("cipher-suites", StringComparison.Ordinal))
            Should.Throw<ConfigurationException>(() => NodeOptionsReader.Load(file)).Message.ShouldContain("only on Linux");
        else
            Should.NotThrow(() => NodeOptionsReader.Load(file), place);
    }

    [Theory]
    [MemberData(nameof(JsonPlaces))]
    public void A_node_accepts_each_JSON_snippet(string place)
    {
        var json = CodeBlock.In("json").Single(block => block.Place == place).Text;
        using var text = new MemoryStream(Encoding.UTF8.GetBytes(json));
        Should.NotThrow(() => NodeOptionsReader.Read(new ConfigurationBuilder().AddJsonStream(text).Build()), place);
    }
}
