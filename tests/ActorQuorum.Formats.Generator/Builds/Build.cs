using System.Collections.Concurrent;
using System.Diagnostics;

namespace ActorQuorum.Formats.Generator.Builds;

/// <summary>The command-line program of some commit.</summary>
internal sealed class Build(string program)
{
    public ChildProcess Start(string directory, IEnumerable<string> arguments)
    {
        var start = program.EndsWith(".dll", StringComparison.Ordinal)
            ? new ProcessStartInfo("dotnet", [program, .. arguments])
            : new ProcessStartInfo(program, arguments);
        start.WorkingDirectory = directory;
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        start.Environment["NO_COLOR"] = "1";
        return new(Process.Start(start)!);
    }
}

internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process;
    private readonly ConcurrentQueue<string?> _lines = new();

    public ChildProcess(Process process)
    {
        _process = process;
        process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data);
        process.ErrorDataReceived += (_, line) => _lines.Enqueue(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public string Output => string.Join('\n', _lines.OfType<string>());

    public void ThrowIfExited()
    {
        if (_process.HasExited) throw Failed();
    }

    public async Task WaitForSuccessAsync()
    {
        await _process.WaitForExitAsync().WaitAsync(Wait.Limit);
        if (_process.ExitCode != 0) throw Failed();
    }

    /// <summary>Stops a node cleanly.</summary>
    public async Task QuitAsync()
    {
        await _process.StandardInput.WriteLineAsync('q');
        await WaitForSuccessAsync();
    }

    /// <summary>Kills the process if it is still running, like <c>kill -9</c>.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private InvalidOperationException Failed() =>
        new($"`{string.Join(' ', _process.StartInfo.ArgumentList)}` exited with code {_process.ExitCode}:\n{Output}");
}
