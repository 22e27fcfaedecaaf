using System.Diagnostics;
using System.Globalization;

namespace ActorQuorum.EndToEnd.Tests.Harness;

/// <summary>A child process, usually <c>aq</c>, with captured output. Disposing it kills the process.</summary>
internal sealed class CliProcess : IAsyncDisposable
{
    public static readonly string Library = Path.Combine(AppContext.BaseDirectory, "aq.dll");

    /// <summary>A native <c>aq</c> that runs in place of <c>dotnet aq.dll</c>, or null. <c>build.ps1 prove native</c> sets it.</summary>
    public static readonly string? Native = Environment.GetEnvironmentVariable("NATIVE_AQ");

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    /// <summary>etcdctl's defaults are 2 s and 5 s, which a busy machine can exceed. A test's own flags come later, and win.</summary>
    private static readonly string[] s_etcdctlTimeouts = ["--dial-timeout=90s", "--command-timeout=90s"];

    private readonly Process _process;
    private readonly List<string> _lines = [];
    private readonly List<string> _errors = [];
    private readonly int _id;

    private CliProcess(ProcessStartInfo start)
    {
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, line) => Append(_lines, line.Data);
        _process.ErrorDataReceived += (_, line) => Append(_errors, line.Data);
        _process.Start();
        _id = _process.Id;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _id;

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    public string Output => Joined(_lines);

    public string Errors => Joined(_errors);

    public static CliProcess Start(params IEnumerable<string> arguments) => new(StartInfo("dotnet", [Library, .. arguments]));

    public static CliProcess StartLimited(int openFiles, params IEnumerable<string> arguments) =>
        StartProgram("bash", ["-c", $"ulimit -n {openFiles}; exec \"$@\"", "bash", "dotnet", Library, .. arguments]);

    public static CliProcess Start(long? heapBytes, IEnumerable<string> arguments)
    {
        var start = StartInfo("dotnet", [Library, .. arguments]);
        if (heapBytes is { } limit) start.Environment["DOTNET_GCHeapHardLimit"] = limit.ToString("x", CultureInfo.InvariantCulture);
        return new(start);
    }

    public static CliProcess StartProgram(string program, params IEnumerable<string> arguments) =>
        new(StartInfo(program, Path.GetFileName(program) == "etcdctl" ? [.. s_etcdctlTimeouts, .. arguments] : arguments));

    /// <summary>Returns the path of an installed program, or null.</summary>
    public static string? Find(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator)
        .Select(folder => Path.Combine(folder, program)).FirstOrDefault(File.Exists);

    /// <summary>Starts another program from this solution, with <paramref name="folder"/> as its working directory.</summary>
    public static CliProcess StartLibrary(string name, string folder, params IEnumerable<string> arguments)
    {
        var start = StartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, name + ".dll"), .. arguments]);
        start.WorkingDirectory = folder;
        return new(start);
    }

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

    public void Type(string line)
    {
        _process.StandardInput.WriteLine(line);
        _process.StandardInput.Flush();
    }

    /// <summary>Sends a key without Enter.</summary>
    public void Press(char key)
    {
        _process.StandardInput.Write(key);
        _process.StandardInput.Flush();
    }

    public void CloseInput() => _process.StandardInput.Close();

    public void Kill() => _process.Kill();

    public async Task<int> WaitForExitAsync(TimeSpan? timeout = null)
    {
        using var deadline = new CancellationTokenSource(timeout ?? Timeout);
        try
        {
            await _process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"The process is still running after {(timeout ?? Timeout).TotalSeconds} s. {this}");
        }

        return _process.ExitCode;
    }

    public bool HasPrinted(string text) => (Output + Errors).Contains(text, StringComparison.Ordinal);

    public Task WaitForOutputAsync(string text) => Eventually.HoldsAsync($"prints \"{text}\"", () => HasPrinted(text), ToString);

    public override string ToString() =>
        $"Process {_id} {(_process.HasExited ? $"exited with code {_process.ExitCode}" : "is running")}. "
        + $"Its output:\n{Output}\nIts errors:\n{Errors}";

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
            _process.Kill();
        await _process.WaitForExitAsync();
    }

    private static ProcessStartInfo StartInfo(string program, IEnumerable<string> arguments)
    {
        string[] words = [program, .. arguments];
        var at = Native is null ? -1 : words.AsSpan().IndexOf(["dotnet", Library]);
        return StartInfo(at < 0 ? words : [.. words[..at], Native!, .. words[(at + 2)..]]);
    }

    private static ProcessStartInfo StartInfo(string[] words) => new(words[0], words[1..])
    {
        RedirectStandardInput = true,
        RedirectStandardOutput = true,
        RedirectStandardError = true,

        // The test runner's own setting for the JIT would slow the start of each process.
        Environment = { ["NO_COLOR"] = "1", ["ETCDCTL_API"] = "3", ["DOTNET_TC_CallCountingDelayMs"] = null },
    };

    private static void Append(List<string> lines, string? line)
    {
        lock (lines)
        {
            if (line is not null)
                lines.Add(line);
        }
    }

    private static string Joined(List<string> lines)
    {
        lock (lines)
            return string.Join('\n', lines);
    }
}
