using System.Diagnostics;
using System.Reflection;
using CliWrap.Buffered;

namespace ActorQuorum.Api.Tests;

/// <summary>The build compares each library with its <c>PublicAPI.Shipped.txt</c>. These tests ensure that the lists only grow.</summary>
public sealed class PublicApiTests
{
    private const string ListName = "PublicAPI.Shipped.txt";
    private const string Node = "ActorQuorum";

    private static readonly string s_source = Path.Combine(Repository.Root, "src");

    /// <summary>The libraries to which the node's types have moved.</summary>
    private static readonly string[] s_newHomes = ["ActorQuorum.Abstractions", "ActorQuorum.Hosting"];

    public static TheoryData<string> Libraries =>
    [
        .. Directory.EnumerateFiles(AppContext.BaseDirectory, "ActorQuorum*.dll").Select(file => Path.GetFileNameWithoutExtension(file))
            .Where(name => !name.EndsWith(".Tests", StringComparison.Ordinal)),
    ];

    [SkippableFact]
    public async Task Every_line_that_was_ever_committed_is_still_listed()
    {
        Skip.IfNot(Path.Exists(Path.Combine(Repository.Root, ".git")), "The sources are not in a git repository.");
        var committed = await ReadCommittedLinesAsync();

        var missing = committed.SelectMany(
            list => list.Select(WithoutVirtual).Except(ReadListWithForwarded(list.Key).Select(WithoutVirtual)));

        committed.ShouldNotBeEmpty();
        missing.ShouldBeEmpty("Released API must stay. Restore it, and mark it [Obsolete] if it has a replacement.");
    }

    [SkippableFact]
    public async Task Every_type_that_moved_resolves_through_its_former_assembly()
    {
        Skip.IfNot(Path.Exists(Path.Combine(Repository.Root, ".git")), "The sources are not in a git repository.");
        var released = (await ReadCommittedLinesAsync())[Node].ToHashSet();

        var moved = s_newHomes.SelectMany(home => Assembly.Load(home).ExportedTypes)
            .Where(type => released.Contains(type.FullName!)).ToList();

        moved.ShouldNotBeEmpty();
        moved.Where(type => Type.GetType($"{type.FullName}, ActorQuorum") != type).ShouldBeEmpty("Add them to ForwardedTypes.cs.");
    }

    [Fact]
    public void No_line_is_marked_as_removed() =>
        Directory.EnumerateFiles(s_source, "PublicAPI.*.txt", SearchOption.AllDirectories).SelectMany(File.ReadLines)
            .Where(line => line.Contains("*REMOVED*", StringComparison.Ordinal)).ShouldBeEmpty();

    [Fact]
    public void No_API_is_listed_as_unshipped() =>
        Directory.EnumerateFiles(s_source, "PublicAPI.Unshipped.txt", SearchOption.AllDirectories).SelectMany(File.ReadLines)
            .ShouldBe(["#nullable enable"], $"Everything on main is released. Move the lines to {ListName}.");

    /// <summary>Checks the types even if the analyzer is turned off, or if a library has no list.</summary>
    [Theory]
    [MemberData(nameof(Libraries))]
    public void The_public_types_are_the_listed_ones(string library)
    {
        var listed = ReadList(library)
            .Where(line => line is not ("" or ['#', ..]) && !line.Contains("->", StringComparison.Ordinal))
            .Select(line => line.Split('<')[0]);
        var types = Assembly.Load(library).ExportedTypes.Select(type => type.FullName!.Split('`')[0].Replace('+', '.'));

        types.Distinct().ShouldBe(listed.Distinct(), ignoreOrder: true);
    }

    [Theory]
    [MemberData(nameof(Libraries))]
    public void No_new_public_type_is_in_a_namespace_called_Core(string library) =>
        Assembly.Load(library).ExportedTypes.Select(type => type.FullName!)
            .Except(["ActorQuorum.Core.InvariantViolationException", "ActorQuorum.Core.Raft.MemberId"])
            .ShouldAllBe(name => !name.StartsWith("ActorQuorum.Core.", StringComparison.Ordinal));

    /// <summary>Unsealing a record makes two generated members virtual, which does not affect callers.</summary>
    private static string WithoutVirtual(string line) => line.StartsWith("virtual ", StringComparison.Ordinal)
        && (line.Contains(".<Clone>$(", StringComparison.Ordinal) || line.Contains(".Equals(", StringComparison.Ordinal))
            ? line["virtual ".Length..]
            : line;

    private static string[] ReadListWithForwarded(string library) =>
        [.. ReadList(library), .. library == Node ? s_newHomes.SelectMany(ReadList) : []];

    private static string[] ReadList(string library)
    {
        // The package ActorQuorum.DistributedLock gets its types from the project ActorQuorum.DistributedLock.Slim.
        var project = library == "ActorQuorum.DistributedLock" ? $"{library}.Slim" : library;
        var file = Path.Combine(Repository.SourceProjects.GetValueOrDefault(project, s_source), ListName);
        return File.Exists(file) ? File.ReadAllLines(file) : [];
    }

    private static string GetLibrary(string list) =>
        Path.GetFileName(Path.GetDirectoryName(list)) is var folder && folder == "Scenarios" ? "ActorQuorum.Proofs" : folder!;

    /// <summary>Returns the lines that any commit has added, by library.</summary>
    private static async Task<ILookup<string, string>> ReadCommittedLinesAsync()
    {
        const string FileMark = "+++ ";
        string[] arguments =
        [
            "-C", Repository.Root, "log", "--full-history", "--diff-merges=separate", "--patch", "--unified=0", "--format=",
            "--no-renames", "--no-prefix", "--no-color", "--", $"src/*/{ListName}",
        ];
        var git = await CliWrap.Cli.Wrap("git").WithArguments(arguments).ExecuteBufferedAsync();
        var added = new List<(string File, string Line)>();
        var file = "";
        foreach (var line in git.StandardOutput.ReplaceLineEndings("\n").Split('\n'))
        {
            if (line.StartsWith(FileMark, StringComparison.Ordinal)) file = line[FileMark.Length..];
            else if (line.StartsWith('+')) added.Add((file, line[1..]));
        }

        return added.ToLookup(entry => GetLibrary(entry.File), entry => entry.Line);
    }
}
