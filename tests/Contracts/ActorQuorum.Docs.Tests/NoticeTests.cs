using System.Text.Json.Nodes;

namespace ActorQuorum.Docs.Tests;

public sealed class NoticeTests
{
    [Fact]
    public void The_notices_name_each_package_that_the_tool_contains()
    {
        var tool = Path.Combine(Repository.Root, "src", "ActorQuorum.Cli");
        var names = File.ReadLines(Path.Combine(tool, "THIRD-PARTY-NOTICES.txt")).Skip(2).TakeWhile(line => line.Length > 0)
            .Select(line => line.Split(' ')[0]).ToList();
        var configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;
        var libraries = JsonNode.Parse(File.ReadAllText(Path.Combine(tool, "bin", configuration, "net11.0", "aq.deps.json")))!["libraries"];

        var named = libraries!.AsObject().Where(library => (string?)library.Value!["type"] == "package")
            .Select(package => names.Find(name => package.Key.StartsWith(name, StringComparison.Ordinal)) ?? package.Key);

        named.Distinct().ShouldBe(names, ignoreOrder: true);
    }
}
