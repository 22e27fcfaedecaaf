using System.Text.Json.Nodes;
using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Tests.Configuration;

/// <summary>Runs the test files of HOCON's reference implementation, if they are on this machine.</summary>
public sealed class HoconEquivalenceTests
{
    private static readonly string? s_root = FindRoot();

    public static TheoryData<string> Folders()
    {
        var data = new TheoryData<string>();
        if (s_root is not null) data.AddRange([.. Directory.GetDirectories(s_root).Select(d => Path.GetFileName(d)!).Order()]);
        else data.Add("");
        return data;
    }

    [SkippableTheory]
    [MemberData(nameof(Folders))]
    public void All_files_in_a_folder_parse_to_the_same_value(string folder)
    {
        Skip.If(s_root is null, "The HOCON test files are not on this machine.");
        var path = Path.Combine(s_root!, folder);
        var expected = File.ReadAllText(Path.Combine(path, "original.json"));
        var files = Directory.GetFiles(path);
        files.Length.ShouldBeGreaterThan(1);
        foreach (var file in files)
        {
            var actual = HoconComparison.ToJson(HoconReader.ReadFile(file));
            JsonNode.DeepEquals(actual, JsonNode.Parse(expected)).ShouldBeTrue($"{file}: {actual?.ToJsonString()}");
        }
    }

    private static string? FindRoot()
    {
        for (var at = new DirectoryInfo(AppContext.BaseDirectory); at is not null; at = at.Parent)
        {
            var folder = Path.Combine(at.FullName, "shared", "hocon");
            if (Directory.Exists(folder)) return folder;
        }

        return null;
    }
}
