using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Reading;

namespace ActorQuorum.Tests.Configuration;

public sealed class ReferenceConfigurationTests
{
    private static readonly string[] Minimal =
        ["actorquorum { node.name = n1, cluster { id = c, members { n1 { peer = \"h:1\", client = \"h:2\" } } } }"];

    [Fact]
    public void The_options_have_the_defaults_of_reference_conf()
    {
        using var files = ScratchFolder.InTemp();
        var loaded = NodeOptionsReader.Load(files.Write("x.conf", Minimal[0]));
        var defaults = new NodeOptions { Name = "n1", DataDirectory = "data/n1", ClusterName = "c", Members = [new("n1", "h:1", "h:2")] };
        (loaded with { Members = defaults.Members }).ShouldBe(defaults);
        loaded.Members.ShouldBe(defaults.Members);
    }

    [Fact]
    public void Each_key_and_section_has_a_comment()
    {
        var lines = ReferenceConfiguration.Text.Split('\n');
        for (var i = 1; i < lines.Length; i++)
        {
            var line = lines[i].Trim();
            if (line.Contains(" = ", StringComparison.Ordinal) && !line.StartsWith('#'))
                lines[i - 1].Trim().ShouldStartWith("#", customMessage: $"reference.conf:{i + 1} {line}");
        }
    }

    [Fact]
    public void A_copy_of_reference_conf_is_a_valid_configuration()
    {
        using var files = ScratchFolder.InTemp();
        files.Write("reference.conf", ReferenceConfiguration.Text);
        var options = NodeOptionsReader.Load(files.Write("x.conf", "include \"reference.conf\"\n" + Minimal[0]));
        options.Limits.ShouldBe(new LimitOptions());
    }
}
