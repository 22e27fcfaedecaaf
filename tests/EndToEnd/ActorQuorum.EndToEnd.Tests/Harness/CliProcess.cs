namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A child process of an end-to-end test, with the ways in which these tests start and check one.</summary>
internal sealed class CliProcess : ChildProcess
{
    public static readonly string Library = Aq;

    /// <summary>A native <c>aq</c> that runs in place of <c>dotnet aq.dll</c>, or null. <c>build.ps1 prove native</c> sets it.</summary>
    public static readonly string? Native = Environment.GetEnvironmentVariable("NATIVE_AQ");

    /// <summary>etcdctl's defaults are 2 s and 5 s, which a busy machine can exceed. A test's own flags come later, and win.</summary>
    private static readonly string[] s_etcdctlTimeouts = ["--dial-timeout=90s", "--command-timeout=90s"];

    private CliProcess(string[] command, ChildOptions? options = null)
        : base(UseNative(command), options)
    {
    }

    public static CliProcess Start(params IEnumerable<string> arguments) => Start(heapBytes: null, arguments);

    public static CliProcess Start(long? heapBytes, IEnumerable<string> arguments) =>
        new(["dotnet", Library, .. arguments], new() { HeapBytes = heapBytes });

    public static CliProcess StartLimited(int openFiles, params IEnumerable<string> arguments) =>
        StartProgram("bash", ["-c", $"ulimit -n {openFiles}; exec \"$@\"", "bash", "dotnet", Library, .. arguments]);

    public static CliProcess StartProgram(string program, params IEnumerable<string> arguments) =>
        new([program, .. Path.GetFileName(program) == "etcdctl" ? s_etcdctlTimeouts : [], .. arguments]);

    /// <summary>Starts another program from this solution, with <paramref name="folder"/> as its working directory.</summary>
    public static CliProcess StartLibrary(string name, string folder, params IEnumerable<string> arguments) =>
        new(["dotnet", Path.Combine(AppContext.BaseDirectory, name + ".dll"), .. arguments], new() { Folder = folder });

    /// <summary>Returns the path of an installed program, or null.</summary>
    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);

    /// <summary>Runs a command, and waits until it exits.</summary>
    public static async Task<CliProcess> RunAsync(params IEnumerable<string> arguments) => await RunAsync(Start(arguments));

    public static async Task<CliProcess> RunAsync(CliProcess process)
    {
        await using (process)
            await process.WaitForExitAsync();
        return process;
    }

    /// <summary>Runs a command once, and requires it to succeed.</summary>
    public static Task<CliProcess> SucceedAsync(params IEnumerable<string> arguments) => Start(arguments).ShouldSucceedAsync();

    public async Task<CliProcess> ShouldSucceedAsync()
    {
        (await RunAsync(this)).ExitCode.ShouldBe(0, ToString());
        return this;
    }

    public Task WaitForOutputAsync(string text) => Poll.UntilAsync($"prints \"{text}\"", () => HasPrinted(text), ToString);

    private static string[] UseNative(string[] command)
    {
        var at = Native is null ? -1 : command.AsSpan().IndexOf(["dotnet", Library]);
        return at < 0 ? command : [.. command[..at], Native!, .. command[(at + 2)..]];
    }
}
