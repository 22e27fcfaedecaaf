using System.Diagnostics;
using System.Xml.Linq;
using CliWrap.Buffered;

namespace ActorQuorum.Api.Tests;

/// <summary>A program can use whatever a package brings with it, so no package may bring less than in a release.</summary>
public sealed class ReleasedDependencyTests
{
    [SkippableTheory]
    [InlineData("7681660")]
    [InlineData("88709988")]
    [InlineData("b5a50f0b")]
    [InlineData("4e250e24")]
    [InlineData("035d1b92")]
    [InlineData("4b4404f9")]
    [InlineData("ec59cde1")]
    public async Task Each_package_brings_the_packages_and_frameworks_that_it_brought(string commit)
    {
        Skip.IfNot(Path.Exists(Path.Combine(Repository.Root, ".git")), "The sources are not in a git repository.");
        Skip.If((await RunGitAsync("rev-parse", "--is-shallow-repository")).Trim() == "true", "A shallow clone lacks the releases.");
        var released = await ReadProjectsAsync(commit);
        var current = Directory.EnumerateFiles(Path.Combine(Repository.Root, "src"), "*.csproj", SearchOption.AllDirectories)
            .ToDictionary(GetName, file => XDocument.Load(file));

        // The client first depended on the node. In later releases the node depends on the client, and NuGet allows no cycle.
        if (commit == "88709988") released.Remove("ActorQuorum.Client");

        var libraries = released.Keys.Where(name => !released[name].Descendants("PackAsTool").Any()).ToList();
        var lost = libraries.SelectMany(
            name => ListBrought(released, name).Except(ListBrought(current, name)).Select(other => $"{name} has lost {other}"));

        ListBrought(released, "ActorQuorum.Server").ShouldContain("Google.Protobuf", "indirect dependencies must be found");
        libraries.ShouldBeSubsetOf(current.Keys);
        lost.ShouldBeEmpty("Restore the reference. A lighter package needs a new name.");
    }

    [SkippableFact]
    public async Task No_dependency_is_older_than_in_the_last_release()
    {
        Skip.IfNot(Path.Exists(Path.Combine(Repository.Root, ".git")), "The sources are not in a git repository.");
        Skip.If((await RunGitAsync("rev-parse", "--is-shallow-repository")).Trim() == "true", "A shallow clone lacks the releases.");
        const string Versions = "Directory.Packages.props";
        var released = ReadLowestVersions(XDocument.Parse(await RunGitAsync("show", $"ec59cde1:{Versions}")));
        var current = ReadLowestVersions(XDocument.Load(Path.Combine(Repository.Root, Versions)));

        released["Akka"].ShouldBe(new(1, 5, 75));
        current.Keys.Where(name => current[name] < released.GetValueOrDefault(name))
            .ShouldBeEmpty("NuGet takes the lowest version, so an update would remove API and fixes from a program.");
    }

    [Fact]
    public void No_version_range_admits_the_prereleases_of_the_version_that_it_excludes()
    {
        var file = XDocument.Load(Path.Combine(Repository.Root, "Directory.Packages.props"));
        var ranges = file.Descendants("PackageVersion").Select(item => item.Attribute("Version")!.Value)
            .Append(file.Descendants("AkkaVersion").First().Value).Where(version => version.Contains(',')).ToList();

        ranges.ShouldNotBeEmpty();
        ranges.ShouldAllBe(range => range.EndsWith(']'), "1.6.0-beta1 is lower than 1.6, so a range that ends with '1.6)' admits it.");
    }

    private static Dictionary<string, Version> ReadLowestVersions(XDocument file)
    {
        var akka = file.Descendants("AkkaVersion").First().Value;
        return file.Descendants("PackageVersion").ToDictionary(
            item => item.Attribute("Include")!.Value,
            item => Version.Parse(item.Attribute("Version")!.Value.Replace("$(AkkaVersion)", akka).TrimStart('[').Split(',')[0]));
    }

    private static string GetName(string projectFile) => Path.GetFileNameWithoutExtension(projectFile.Replace('\\', '/'));

    private static List<string> ListBrought(Dictionary<string, XDocument> projects, string name)
    {
        List<string> all = [name];
        for (var i = 0; i < all.Count; i++)
            if (projects.TryGetValue(all[i], out var project))
                all.AddRange([.. ListReferences(project).Except(all)]);

        // That package contains the core's assembly.
        if (all.Contains("ActorQuorum.Abstractions")) all.Add("ActorQuorum.Core");
        return all;
    }

    private static IEnumerable<string> ListReferences(XDocument project) =>
        from item in project.Descendants()
        where item.Name.LocalName is "ProjectReference" or "PackageReference" or "FrameworkReference"
        where item.Attribute("PrivateAssets")?.Value != "all"
        from include in item.Attributes("Include")
        select item.Name == "ProjectReference" ? GetName(include.Value) : include.Value;

    private static async Task<Dictionary<string, XDocument>> ReadProjectsAsync(string commit)
    {
        var files = await RunGitAsync("ls-tree", "-r", "--name-only", commit, "src");
        Dictionary<string, XDocument> projects = [];
        foreach (var file in files.Split('\n').Where(file => Path.GetExtension(file) == ".csproj"))
            projects[GetName(file)] = XDocument.Parse(await RunGitAsync("show", $"{commit}:{file}"));
        return projects;
    }

    private static async Task<string> RunGitAsync(params string[] arguments) =>
        (await CliWrap.Cli.Wrap("git").WithArguments(["-C", Repository.Root, .. arguments]).ExecuteBufferedAsync()).StandardOutput;
}
