using System.Xml.Linq;
using CliWrap.Buffered;

namespace ActorQuorum.Api.Tests;

/// <summary>Checks the versions in <c>Directory.Packages.props</c>, which become the version ranges of the packages.</summary>
public sealed class DependencyVersionTests
{
    [SkippableFact]
    public async Task No_dependency_is_older_than_in_the_last_release()
    {
        Skip.IfNot(Path.Exists(Path.Combine(Repository.Root, ".git")), "The sources are not in a git repository.");
        Skip.If((await RunGitAsync("rev-parse", "--is-shallow-repository")).Trim() == "true", "A shallow clone lacks the releases.");
        const string Versions = "Directory.Packages.props";
        var released = ReadLowestVersions(XDocument.Parse(await RunGitAsync("show", $"{Release.Last.Commit}:{Versions}")));
        var current = ReadLowestVersions(XDocument.Load(Path.Combine(Repository.Root, Versions)));

        released.ShouldContainKey("Akka");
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

    private static async Task<string> RunGitAsync(params string[] arguments) =>
        (await CliWrap.Cli.Wrap("git").WithArguments(["-C", Repository.Root, .. arguments]).ExecuteBufferedAsync()).StandardOutput;
}
