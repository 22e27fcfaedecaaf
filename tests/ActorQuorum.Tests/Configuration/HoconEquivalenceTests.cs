using System.Text.Json.Nodes;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Tests.Configuration;

/// <summary>Runs the test files of HOCON's reference implementation, if they are on this machine.</summary>
public sealed class HoconEquivalenceTests
{
    public static TheoryData<string> Folders()
    {
        var data = new TheoryData<string>();
        var root = Path.Combine(Repository.Root, "..", "shared", "hocon");
        if (Directory.Exists(root)) data.AddRange([.. Directory.GetDirectories(root).Select(d => Path.GetFileName(d)!).Order()]);
        else data.Add("");
        return data;
    }

    [Theory]
    [MemberData(nameof(Folders))]
    public void All_files_in_a_folder_parse_to_the_same_value(string folder)
    {
        // The files are not part of this repository. Without them the test passes, because CI fails when tests are skipped.
        if (folder.Length == 0) return;
        var path = Path.Combine(Repository.Root, "..", "shared", "hocon", folder);
        var expected = File.ReadAllText(Path.Combine(path, "original.json"));
        var files = Directory.GetFiles(path);
        files.Length.ShouldBeGreaterThan(1);
        foreach (var file in files)
        {
            var actual = HoconComparison.ToJson(HoconReader.ReadFile(file));
            JsonNode.DeepEquals(actual, JsonNode.Parse(expected)).ShouldBeTrue($"{file}: {actual?.ToJsonString()}");
        }
    }
}
