using System.Text.Json.Nodes;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Tests.Configuration;

/// <summary>Runs the shared HOCON cases against our reader. Other tests run the same cases against Akka's readers.</summary>
public sealed class HoconCaseTests
{
    public static TheoryData<string> Titles => [.. HoconCases.All.Select(c => c.Title)];

    [Theory]
    [MemberData(nameof(Titles))]
    public void Each_case_is_parsed_as_the_specification_requires(string title)
    {
        var hocon = HoconCases.All.Single(c => c.Title == title);
        if (hocon.Json is { } json) HoconComparison.ShouldBe(Read(hocon), json);
        else Should.Throw<ConfigurationException>(() => Read(hocon));
    }

    private static JsonNode? Read(HoconCase hocon)
    {
        using var files = ScratchFolder.InTemp();
        foreach (var (name, text) in hocon.Files) files.Write(name, text);
        return HoconComparison.ToJson(HoconReader.ReadFile(files.Write("main.conf", hocon.Text)));
    }
}
