using System.IO.Compression;
using ActorQuorum.Configuration;
using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Application;
using ActorQuorum.Formats.Generator.Scenarios;

namespace ActorQuorum.Formats.Tests.Harness;

/// <summary>A temporary copy of a stored example, such as <c>7681660/killed</c>.</summary>
internal sealed class Example : IDisposable
{
    public const string Folder = "tests/FormatExamples";

    private static readonly string s_folder = Path.Combine(Repository.Root, Folder);

    public Example(string name)
    {
        ZipFile.ExtractToDirectory(Path.Combine(s_folder, $"{name}.zip"), Root);
        Answer[] all =
        [
            .. ("\n" + File.ReadAllText(Path.Combine(s_folder, $"{name}.txt")).TrimEnd('\n'))
                .Split("\n" + Transcript.QuestionPrefix, StringSplitOptions.RemoveEmptyEntries)
                .Select(section => section.Split('\n'))
                .Select(lines => new Answer(lines[0], lines[1..])),
        ];
        Answers = [.. all.Where(answer => !answer.IsJournalStep)];
        JournalResults = [.. all.Where(answer => answer.IsJournalStep)];
    }

    public static IEnumerable<string> All =>
        from build in Directory.GetDirectories(s_folder).Order(StringComparer.Ordinal)
        from zip in Directory.GetFiles(build, "*.zip").Order(StringComparer.Ordinal)
        select $"{Path.GetFileName(build)}/{Path.GetFileNameWithoutExtension(zip)}";

    /// <summary>The recordings of whole releases, each of which has a cluster and a backup.</summary>
    public static IEnumerable<string> Releases => All.Where(name => name.Split('/')[0] == ReleaseScenario.Folder);

    public string Root { get; } = Directory.CreateTempSubdirectory("actorquorum-formats-").FullName;

    /// <summary>The answers of the build that wrote the example.</summary>
    public IReadOnlyList<Answer> Answers { get; }

    /// <summary>What the <see cref="JournalSteps"/> returned with the libraries of that build, in the order in which they ran.</summary>
    public IReadOnlyList<Answer> JournalResults { get; }

    /// <summary>The answers that stay true when the data moves to a new cluster.</summary>
    public IReadOnlyList<Answer> DataAnswers =>
        [.. Answers.Where(answer => answer.Question is not ("cluster" or "members" or "snapshot status"))];

    public IReadOnlyList<string> Nodes =>
        [.. Directory.GetFiles(Root, "n?.conf").Select(path => Path.GetFileNameWithoutExtension(path)).Order(StringComparer.Ordinal)];

    public string Backup => Path.Combine(Root, "backup.snap");

    public IEnumerable<string> Files => Directory.GetFiles(Root, "*", SearchOption.AllDirectories).Order(StringComparer.Ordinal);

    public IReadOnlyList<string> this[string question] => Answers.Single(answer => answer.Question == question).Lines;

    /// <summary>Returns the examples of all builds that have one of the given names.</summary>
    public static TheoryData<string> Named(params string[] names) => [.. All.Where(example => names.Contains(example.Split('/')[1]))];

    /// <summary>Returns a file with the node's stored configuration, in which the data directory is relative to the copy.</summary>
    public string GetConfig(string node)
    {
        var relative = NodeOptionsReader.Load(Path.Combine(Root, $"{node}.conf"), null).DataDirectory;
        var path = Path.Combine(Root, $"{node}.copy.conf");
        File.WriteAllText(path, $"include \"{node}.conf\"\nactorquorum.node.data-dir = \"\"\"{Path.Combine(Root, relative)}\"\"\"\n");
        return path;
    }

    public NodeOptions GetOptions(string node) => NodeOptionsReader.Load(GetConfig(node), null);

    public string FindSnapshot(string node) =>
        Directory.GetFiles(GetOptions(node).DataDirectory, "*.snap", SearchOption.AllDirectories).ShouldHaveSingleItem();

    /// <summary>Lets the files stand for directories that are upgraded in place. A node that detects a copy skips revisions.</summary>
    public void HideThatItIsACopy() => Array.ForEach(Directory.GetFiles(Root, "origin", SearchOption.AllDirectories), File.Delete);

    public void Dispose() => Directory.Delete(Root, recursive: true);
}

internal sealed record Answer(string Question, IReadOnlyList<string> Lines)
{
    public bool IsHistory => Question is "history" or Transcript.OtherHistory;

    /// <summary>Whether an application gave this answer, and not a node.</summary>
    public bool IsJournalStep =>
        Question is JournalSteps.Read or JournalSteps.Continue or JournalSteps.Project or JournalSteps.ProjectToSql;

    public override string ToString() => string.Concat(Lines.Prepend(Transcript.QuestionPrefix + Question).Select(line => line + '\n'));
}
