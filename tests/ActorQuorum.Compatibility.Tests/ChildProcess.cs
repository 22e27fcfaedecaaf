using System.Diagnostics;

namespace ActorQuorum.Compatibility.Tests;

/// <summary>A program that a test has started. Disposing it kills the program.</summary>
internal sealed class ChildProcess : IDisposable
{
    public static readonly string Command = Path.Combine(AppContext.BaseDirectory, "aq.dll");

    public static readonly string OldCommand = Path.Combine(AppContext.BaseDirectory, "actorquorum-cli.dll");

    private readonly Process _process;
    private readonly Task<string> _output;
    private readonly Task<string> _errors;

    public ChildProcess(ProcessStartInfo start)
    {
        (start.RedirectStandardInput, start.RedirectStandardOutput, start.RedirectStandardError) = (true, true, true);
        _process = Process.Start(start)!;
        (_output, _errors) = (_process.StandardOutput.ReadToEndAsync(), _process.StandardError.ReadToEndAsync());
    }

    public bool HasExited => _process.HasExited;

    public static Task<ProcessResult> RunAsync(string library, params string[] arguments) =>
        RunAsync(new ProcessStartInfo("dotnet", [library, .. arguments]));

    public static async Task<ProcessResult> RunAsync(ProcessStartInfo start)
    {
        using var child = new ChildProcess(start);
        return await child.WaitAsync();
    }

    public async Task<ProcessResult> WaitAsync()
    {
        await _process.WaitForExitAsync().InTime();
        return new(_process.ExitCode, (await _output).ReplaceLineEndings("\n"), (await _errors).ReplaceLineEndings("\n"));
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.WaitForExit();

        // The output closes when the last process of the tree has ended.
        _output.Wait();
        _process.Dispose();
    }
}

internal sealed record ProcessResult(int ExitCode, string Output, string Errors)
{
    /// <summary>Returns the output.</summary>
    public string ShouldSucceed()
    {
        ExitCode.ShouldBe(0, Errors);
        return Output;
    }
}
