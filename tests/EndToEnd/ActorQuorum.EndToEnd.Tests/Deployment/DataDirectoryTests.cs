using System.Text.RegularExpressions;

namespace ActorQuorum.EndToEnd.Tests.Deployment;

/// <summary>
/// Each deployment names its data directory with an absolute path, so that a restore finds it from any folder. The path is the one to which
/// the default resolves for the service, so that a member that used the default keeps its data.
/// </summary>
public sealed class DataDirectoryTests
{
    [Theory]
    [InlineData("docs/operate/deploy.md", "/var/lib/actorquorum")]
    [InlineData("docs/operate/windows.md", "C:/ActorQuorum")]
    public void A_guide_sets_the_absolute_path_of_the_default(string page, string workingDirectory) =>
        new Page(page).Blocks.First(block => block.Language == "hocon").Text
            .ShouldMatch($"data-dir = \"{Regex.Escape(workingDirectory)}/data/n1\"");

    [Theory]
    [InlineData("n1")]
    [InlineData("n2")]
    [InlineData("n3")]
    public void The_Compose_file_sets_the_absolute_path_of_the_default(string name) =>
        ConfigFiles.ReadYaml("compose.yaml").Single().Text($"services/{name}/environment/ACTORQUORUM__NODE__DATA_DIR")
            .ShouldBe($"/var/lib/actorquorum/data/{name}");
}
