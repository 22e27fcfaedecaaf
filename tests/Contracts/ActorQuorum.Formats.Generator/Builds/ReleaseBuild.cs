using CliWrap.Buffered;

namespace ActorQuorum.Formats.Generator.Builds;

/// <summary>The command-line program of a release, and the folder <c>Application</c> compiled against the release's libraries.</summary>
internal sealed class ReleaseBuild : IDisposable
{
    private const int JournalLevel = 4;
    private const int IndexFileLevel = 7;
    private const int ProjectionLevel = 10;

    private readonly string _folder = Directory.CreateTempSubdirectory("actorquorum-application-").FullName;
    private readonly string[] _outputs;

    /// <param name="source">A checkout of the release, with Release builds of the command-line program and of the sample Bank.</param>
    /// <param name="level">The highest feature level of the release.</param>
    public ReleaseBuild(string source, int level)
    {
        Level = level;
        string[] projects = HasJournal ? ["src/ActorQuorum.Cli", "samples/Bank"] : ["src/ActorQuorum.Cli"];
        _outputs = Array.ConvertAll(projects, project => Path.Combine(source, project, "bin", "Release", "net10.0"));
        var aq = Path.Combine(_outputs[0], "aq.dll");
        Aq = new(File.Exists(aq) ? aq : Path.Combine(_outputs[0], "actorquorum.dll"));
    }

    public int Level { get; }

    public bool HasJournal => Level >= JournalLevel;

    public bool HasIndexFiles => Level >= IndexFileLevel;

    public bool HasProjections => Level >= ProjectionLevel;

    public Build Aq { get; }

    /// <summary>Compiles outside the repository, because today's build settings would add references to today's projects.</summary>
    public async Task<Build> CompileApplicationAsync()
    {
        var sources = Path.Combine(Repository.Root, "tests", "Contracts", "ActorQuorum.Formats.Generator", "Application", "*.cs");
        var libraries = _outputs.SelectMany(output => Directory.GetFiles(output, "*.dll")).DistinctBy(Path.GetFileName)
            .Where(path => Path.GetFileName(path) is not ("aq.dll" or "actorquorum.dll" or "Bank.dll"));
        await File.WriteAllTextAsync(Path.Combine(_folder, "Application.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net10.0</TargetFramework>
                <Nullable>enable</Nullable>
                <ImplicitUsings>enable</ImplicitUsings>
                <InvariantGlobalization>true</InvariantGlobalization>
                <ServerGarbageCollection>false</ServerGarbageCollection>
                <DefineConstants>{(HasJournal ? "" : "NO_JOURNAL")};{(HasProjections ? "" : "NO_PROJECTIONS")}</DefineConstants>
              </PropertyGroup>
              <ItemGroup>
                <Compile Include="{sources}" />
                <Reference Include="{string.Join(';', libraries)}" />
              </ItemGroup>
            </Project>
            """);
        await File.WriteAllTextAsync(Path.Combine(_folder, "Program.cs"), $$"""
            {{(Level == 1 ? "global using ActorQuorum.StateMachines.Processors;" : "")}}
            await ActorQuorum.Formats.Generator.Application.ReleaseApplication.RunAsync(args);
            namespace ActorQuorum.StateMachines.Processors { }
            namespace ActorQuorum.Processors { }
            """);
        var result = await CliWrap.Cli.Wrap("dotnet").WithArguments(["build", _folder, "-o", Path.Combine(_folder, "bin"), "-v", "q"])
            .WithValidation(CliWrap.CommandResultValidation.None).ExecuteBufferedAsync();
        return result.IsSuccess
            ? new(Path.Combine(_folder, "bin", "Application.dll"))
            : throw new InvalidOperationException($"The application does not compile against the release:\n{result.StandardOutput}");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);
}
