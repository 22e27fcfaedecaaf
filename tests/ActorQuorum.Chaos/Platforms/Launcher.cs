using System.Diagnostics;

namespace ActorQuorum.Chaos.Platforms;

/// <summary>One way to start <c>aq</c>, such as under Wine. Paths in its arguments are relative, so they work on every platform.</summary>
internal sealed record Launcher(string Directory, params string[] Command)
{
    public Process Start(IEnumerable<string> arguments, Action<string> onLine)
    {
        var process = Process.Start(new ProcessStartInfo(Command[0], [.. Command[1..], .. arguments])
        {
            WorkingDirectory = Directory, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        process.OutputDataReceived += OnData;
        process.ErrorDataReceived += OnData;
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;

        void OnData(object sender, DataReceivedEventArgs line)
        {
            if (line.Data is { } text) onLine(text);
        }
    }

    /// <exception cref="BrokenPromiseException">The command fails.</exception>
    public async Task RunAsync(params string[] arguments)
    {
        var lastLine = "";
        using var process = Start(arguments, line => lastLine = line);
        await process.WaitForExitAsync();
        if (process.ExitCode != 0)
            throw new BrokenPromiseException($"`{Path.GetFileName(Command[^1])} {string.Join(' ', arguments)}` failed: {lastLine}");
    }
}

/// <summary>The product has lost data, or does not work.</summary>
internal sealed class BrokenPromiseException(string message) : Exception(message);
