using System.Collections.Concurrent;
using System.Diagnostics;
using System.Formats.Tar;

namespace ActorQuorum.Tests.Support;

/// <summary>A released commit, taken from the repository's history.</summary>
/// <param name="Commit">The abbreviated id of the commit.</param>
/// <param name="Level">The highest feature level that it supports.</param>
internal sealed record Release(string Commit, int Level)
{
    private static readonly TimeSpan s_buildTimeout = TimeSpan.FromMinutes(15);
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> s_builds = new();

    /// <summary>The only release that may run beside this one. tests/FormatExamples has the data of the others.</summary>
    public static Release Last { get; } = new("eda0df81", Level: 12);

    /// <summary>Writes the given files and directories of this release, or all of them, into <paramref name="folder"/>.</summary>
    public async Task ExtractAsync(string folder, params IEnumerable<string> paths)
    {
        var archive = Path.Combine(folder, "release.tar");
        await RunAsync(
            $"Commit {Commit} cannot be read. In a shallow clone, run: git fetch --unshallow.",
            "git", ["-C", Repository.Root, "archive", "--output", archive, Commit, .. paths]);
        await TarFile.ExtractToDirectoryAsync(archive, folder, overwriteFiles: true);
        File.Delete(archive);
    }

    /// <summary>Builds the command-line program of this release, and returns its library. The build is kept in <c>artifacts</c>.</summary>
    public Task<string> BuildAsync() => BuildOnceAsync("src/ActorQuorum.Cli", "aq", Commit);

    private static async Task RunAsync(string problem, string program, params string[] arguments)
    {
        using var process = Process.Start(
            new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        using var limit = new CancellationTokenSource(s_buildTimeout);
        await using var killer = limit.Token.Register(() => process.Kill(entireProcessTree: true));
        var output = await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        process.ExitCode.ShouldBe(0, $"{problem} {string.Concat(output)}");
    }

    private Task<string> BuildOnceAsync(string project, string program, string folder) =>
        s_builds.GetOrAdd(folder, _ => new(() => BuildIfMissingAsync(project, program, folder))).Value;

    private async Task<string> BuildIfMissingAsync(string project, string program, string folder)
    {
        var output = Path.Combine(Repository.Root, "artifacts", "releases", folder);
        var library = Path.Combine(output, $"{program}.dll");
        if (File.Exists(library)) return library;

        // Outside the repository, because today's build settings would apply to the old projects.
        var source = Directory.CreateTempSubdirectory("actorquorum-release-");
        try
        {
            await ExtractAsync(source.FullName);

            // The release may name an SDK and a runtime that are no longer installed.
            File.Delete(Path.Combine(source.FullName, "global.json"));

            // A security advisory about one of its packages must not keep an old release from building. Only the
            // program is needed, so the build skips analyzers, documentation and symbols.
            var unfinished = $"{output}.{source.Name}";
            await RunAsync(
                $"Commit {Commit} cannot be built.",
                "dotnet", "build", Path.Combine(source.FullName, project), "-c", "Release", "-o", unfinished,
                "-p:RollForward=Major", "-nodeReuse:false", "-m:1",
                "-p:RunAnalyzers=false", "-p:NuGetAudit=false", "-p:TreatWarningsAsErrors=false",
                "-p:EnforceCodeStyleInBuild=false", "-p:GenerateDocumentationFile=false", "-p:ProduceReferenceAssembly=false",
                "-p:DebugType=none", "-p:DebugSymbols=false", "-p:EmbedAllSources=false", "-p:EmbedUntrackedSources=false");

            // Another process may have built it meanwhile.
            if (File.Exists(library)) Directory.Delete(unfinished, recursive: true);
            else Directory.Move(unfinished, output);
            return library;
        }
        finally
        {
            source.Delete(recursive: true);
        }
    }
}
