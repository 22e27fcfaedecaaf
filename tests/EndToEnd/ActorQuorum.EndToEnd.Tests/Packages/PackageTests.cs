using System.IO.Compression;
using System.Xml.Linq;
using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Packages;

/// <summary>Installs the packages from a directory into a new program, like a new user.</summary>
public sealed class PackageTests : IDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(10);

    // Outside the repository, because the repository's settings would apply to the new program.
    private readonly ScratchFolder _folder = ScratchFolder.InTemp();
    private readonly string _version = $"0.0.0-t{Guid.NewGuid():n}";

    public void Dispose() => _folder.Dispose();

    [Fact]
    [Trait("Length", "long")]
    public async Task The_package_and_the_tool_can_be_installed()
    {
        var (feed, shop, tools) = (In("feed"), In("shop"), In("tools"));

        await PackAsync(feed);
        await File.WriteAllTextAsync(In(Directory.CreateDirectory(shop).FullName, "shop.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><NuGetAudit>false</NuGetAudit>
                <ImplicitUsings>enable</ImplicitUsings><Nullable>enable</Nullable><RunAnalyzers>false</RunAnalyzers>
              </PropertyGroup>
              <ItemGroup><PackageReference Include="ActorQuorum" Version="{_version}" /></ItemGroup>
            </Project>
            """);
        File.Copy(In(Repository.Root, "samples/QuickStart/Program.cs"), In(shop, "Program.cs"), overwrite: true);
        (await DotnetAsync("run", "--project", shop)).ShouldBe("The report is done, and the leader is n1.");

        await DotnetAsync("publish", shop, "--use-current-runtime", "-p:PublishTrimmed=true", "-o", In("trimmed"));
        var trimmed = await CliProcess.RunAsync(CliProcess.StartProgram(In("trimmed/shop")));
        trimmed.Output.Trim().ShouldBe("The report is done, and the leader is n1.", trimmed.ToString());

        // This server is older than the program's node.
        await PackAsync(feed, "0.0.0-older");
        await DotnetAsync("add", shop, "package", "ActorQuorum.Server", "--version", "0.0.0-older", "--no-restore");
        (await DotnetAsync(exitCode: 1, ["build", shop])).ShouldMatch("error AQ0200: .*ActorQuorum.Server 0.0.0-older");

        await DotnetAsync("tool", "install", "aq", "--add-source", feed, "--version", _version, "--tool-path", tools);
        var help = await CliProcess.RunAsync(CliProcess.StartProgram(In(tools, "aq"), "--help"));
        help.Output.ShouldContain("aq cluster");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_partition_tests_pass_outside_the_repository()
    {
        await PackAsync(In("feed"));
        var copy = Directory.CreateDirectory(In("PartitionTests")).FullName;
        foreach (var file in Directory.GetFiles(In(Repository.Root, "samples/PartitionTests")))
            File.Copy(file, In(copy, Path.GetFileName(file)));
        var project = In(copy, "PartitionTests.csproj");
        await File.WriteAllTextAsync(project, (await File.ReadAllTextAsync(project)).Replace("*-*", _version, StringComparison.Ordinal));

        var output = await DotnetAsync("test", project, "-p:NuGetAudit=false", "-p:RunAnalyzers=false");

        output.ShouldMatch("Failed: +0, Passed: +6,");
        Directory.Exists(In($"packages/actorquorum.testkit/{_version}")).ShouldBeTrue();
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task Each_package_keeps_the_dependencies_of_the_last_release()
    {
        await PackAsync(In("feed"));

        ReleasedApi.ShouldBeKept(["dependency"], Directory.EnumerateFiles(In("feed"), "*.nupkg").SelectMany(ReadDependencies));
    }

    private static IEnumerable<string> ReadDependencies(string package)
    {
        using var archive = ZipFile.OpenRead(package);
        using var manifest = archive.Entries.Single(entry => entry.Name.EndsWith(".nuspec", StringComparison.Ordinal)).Open();
        var elements = XDocument.Load(manifest).Descendants().ToLookup(element => element.Name.LocalName);
        return elements["dependency"].Select(other => $"dependency {elements["id"].Single().Value} {other.Attribute("id")!.Value}");
    }

    private async Task PackAsync(string feed, string? version = null)
    {
        // The projects were built with the tests, in the same configuration.
        await DotnetAsync(
            "pack", In(Repository.Root, "ActorQuorum.sln"), "-o", feed, $"-p:PackageVersion={version ?? _version}",
            "--no-build", "-c", new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name);
        Directory.EnumerateFiles(feed, "*.nupkg").Count(file => !file.Contains("ActorQuorum.DistributedLock.0", StringComparison.Ordinal))
            .ShouldBe(Directory.EnumerateFiles(feed, "*.snupkg").Count(), "each package with an assembly has its symbols");

        await File.WriteAllTextAsync(In("nuget.config"), $"""
            <configuration>
              <packageSources><add key="folder" value="{feed}" /></packageSources>
              <config><add key="globalPackagesFolder" value="{In("packages")}" /></config>
              <fallbackPackageFolders><add key="usual" value="{GetGlobalPackagesFolder()}" /></fallbackPackageFolders>
            </configuration>
            """);
    }

    private static string In(string folder, string name) => Path.Combine(folder, name);

    private static string GetGlobalPackagesFolder() => Environment.GetEnvironmentVariable("NUGET_PACKAGES")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");

    private string In(string name) => _folder.GetPath(name);

    private Task<string> DotnetAsync(params IEnumerable<string> arguments) => DotnetAsync(exitCode: 0, arguments);

    /// <summary>Runs a dotnet command without reusable build nodes, because they would keep its output pipes open.</summary>
    private async Task<string> DotnetAsync(int exitCode, IEnumerable<string> arguments)
    {
        await using var process = CliProcess.StartProgram(
            "env", ["-C", _folder.Path, "MSBUILDDISABLENODEREUSE=1", "dotnet", .. arguments]);
        (await process.WaitForExitAsync(s_timeout)).ShouldBe(exitCode, process.ToString());
        return process.Output.Trim();
    }
}
