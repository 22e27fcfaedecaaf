using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Packages;

/// <summary>Tests the script that fails a release when one of its native files needs a newer glibc than the oldest supported one.</summary>
public sealed class GlibcCheckTests : IDisposable
{
    private readonly ScratchFolder _folder = new();
    private readonly string _release;

    public GlibcCheckTests() => _release = Directory.CreateDirectory(_folder.GetPath("release")).FullName;

    public void Dispose() => _folder.Dispose();

    [SkippableTheory]
    [InlineData("GLIBC_2.3.4", 0)]
    [InlineData("GLIBC_2.9", 0)]
    [InlineData("GLIBC_2.28", 0)]
    [InlineData("GLIBC_2.29", 1)]
    [InlineData("GLIBC_ABI_DT_RELR", 1)]
    public async Task A_file_that_needs_a_newer_glibc_fails_the_check(string symbolVersion, int exitCode)
    {
        SkipWithoutTools();
        await LinkAsync("aq", "GLIBC_2.17");
        await LinkAsync("native library.so", symbolVersion);

        var check = await CheckAsync();

        check.ExitCode.ShouldBe(exitCode, check.ToString());
        if (exitCode != 0) check.Errors.ShouldStartWith($"native library.so needs {symbolVersion},");
    }

    [SkippableFact]
    public async Task A_folder_without_native_files_fails_the_check()
    {
        SkipWithoutTools();
        await File.WriteAllTextAsync(Path.Combine(_release, "aq.dll"), "MZ");

        var check = await CheckAsync();

        check.ExitCode.ShouldBe(1, check.ToString());
        check.Errors.ShouldContain("no ELF file");
    }

    private static void SkipWithoutTools() => Skip.If(
        !OperatingSystem.IsLinux() || CliProcess.Find("gcc") is null || CliProcess.Find("readelf") is null,
        "The test needs Linux, gcc and binutils.");

    private static async Task CompileAsync(params string[] arguments)
    {
        var gcc = await CliProcess.RunAsync(CliProcess.StartProgram("gcc", ["-shared", "-fPIC", "-nostdlib", .. arguments]));
        gcc.ExitCode.ShouldBe(0, gcc.ToString());
    }

    private Task<CliProcess> CheckAsync() => CliProcess.RunAsync(
        CliProcess.StartProgram("bash", Path.Combine(Repository.Root, "src/Packaging/check-glibc.sh"), "2.28", _release));

    /// <summary>Links a file against a fake C library, so that the version it needs does not depend on this machine's glibc.</summary>
    private async Task LinkAsync(string name, string symbolVersion)
    {
        var (source, versionScript, library) = (_folder.GetPath("source.c"), _folder.GetPath("versions"), _folder.GetPath("libfake.so"));
        await File.WriteAllTextAsync(versionScript, $"{symbolVersion} {{ global: work; }};");
        await File.WriteAllTextAsync(source, "void work(void) {}");
        await CompileAsync(source, $"-Wl,--version-script={versionScript}", "-o", library);
        await File.WriteAllTextAsync(source, "void work(void); void run(void) { work(); }");
        await CompileAsync(source, library, "-o", Path.Combine(_release, name));
    }
}
