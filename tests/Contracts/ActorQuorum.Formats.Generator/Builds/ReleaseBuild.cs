using CliWrap.Buffered;

namespace ActorQuorum.Formats.Generator.Builds;

/// <summary>The command-line program of a release, and the folder <c>Application</c> compiled against the release's libraries.</summary>
/// <param name="checkout">The sources of the release, with Release builds of the command-line program and of the sample Bank.</param>
internal sealed class ReleaseBuild(string checkout) : IDisposable
{
    private const string PackageVersions = "Directory.Packages.props";

    private readonly string _folder = Directory.CreateTempSubdirectory("actorquorum-application-").FullName;

    public Build Aq => new(Path.Combine(CliOutput, "aq.dll"));

    private string CliOutput => GetOutput("src/ActorQuorum.Cli");

    /// <summary>Compiles outside the repository, because today's build settings would add references to today's projects.</summary>
    public async Task<Build> CompileApplicationAsync()
    {
        var sources = Path.Combine(Repository.Root, "tests", "Contracts", "ActorQuorum.Formats.Generator", "Application", "*.cs");
        var libraries = Directory.GetFiles(CliOutput, "*.dll").Concat(Directory.GetFiles(GetOutput("samples/Bank"), "*.dll"))
            .DistinctBy(Path.GetFileName).Where(path => Path.GetFileName(path) is not ("aq.dll" or "Bank.dll"));
        await File.WriteAllTextAsync(Path.Combine(_folder, "Application.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <InvariantGlobalization>true</InvariantGlobalization>
                <ServerGarbageCollection>false</ServerGarbageCollection>
              </PropertyGroup>
              <ItemGroup>
                <Compile Include="{sources}" />
                <Reference Include="{string.Join(';', libraries)}" />
                <PackageReference Include="Microsoft.Data.Sqlite" />
              </ItemGroup>
            </Project>
            """);
        File.Copy(Path.Combine(checkout, PackageVersions), Path.Combine(_folder, PackageVersions));
        await File.WriteAllTextAsync(
            Path.Combine(_folder, "Program.cs"), "await ActorQuorum.Formats.Generator.Application.ReleaseApplication.RunAsync(args);");
        var result = await CliWrap.Cli.Wrap("dotnet").WithArguments(["build", _folder, "-o", Path.Combine(_folder, "bin"), "-v", "q"])
            .WithValidation(CliWrap.CommandResultValidation.None).ExecuteBufferedAsync();
        return result.IsSuccess
            ? new(Path.Combine(_folder, "bin", "Application.dll"))
            : throw new InvalidOperationException($"The application does not compile against the release:\n{result.StandardOutput}");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    private string GetOutput(string project) => Path.Combine(checkout, project, "bin", "Release", "net11.0");
}
