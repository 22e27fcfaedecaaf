using System.Collections.Concurrent;
using System.Diagnostics;

namespace ActorQuorum.Tests.Support;

/// <summary>
/// A running program, usually <c>aq</c>, with its input and output. Disposing it kills only that process, as <c>kill -9</c> would.
/// To run another program to its end, use CliWrap.
/// </summary>
public class ChildProcess : IDisposable, IAsyncDisposable
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMinutes(2);

    private readonly Process _process;
    private readonly ChildOptions _options;
    private readonly ConcurrentQueue<string> _output = [];
    private readonly ConcurrentQueue<string> _errors = [];

    /// <summary>Starts a program with its arguments. A library such as <see cref="Aq"/> runs under <c>dotnet</c>.</summary>
    public ChildProcess(IReadOnlyList<string> command, ChildOptions? options = null)
    {
        _options = options ?? new();
        _process = new() { StartInfo = _options.ToStartInfo(command), EnableRaisingEvents = true };
        _process.OutputDataReceived += (_, line) => OnLine(line.Data, _output, _options.OnOutput);
        _process.ErrorDataReceived += (_, line) => OnLine(line.Data, _errors, _options.OnError);
        _process.Exited += (_, _) => _options.OnExit?.Invoke(this);
        _process.Start();
        Id = _process.Id;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>The <c>aq</c> that was built with the calling project.</summary>
    public static string Aq { get; } = Path.Combine(AppContext.BaseDirectory, "aq.dll");

    public int Id { get; }

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    public bool WasKilled { get; private set; }

    public string Output => string.Join('\n', _output);

    public string Errors => string.Join('\n', _errors);

    public bool HasPrinted(string text) => (Output + Errors).Contains(text, StringComparison.Ordinal);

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

    /// <summary>Sends the signal, and does not wait.</summary>
    public void Kill()
    {
        WasKilled = true;
        _process.Kill();
    }

    /// <summary>Waits until the process has ended and its output is complete. The default limit is two minutes.</summary>
    public async Task<int> WaitForExitAsync(TimeSpan? timeout = null)
    {
        using var deadline = new CancellationTokenSource(timeout ?? s_timeout);
        try
        {
            await _process.WaitForExitAsync(deadline.Token);
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"The process is still running after {(timeout ?? s_timeout).TotalSeconds} s. {this}");
        }

        return ExitCode;
    }

    public override string ToString() =>
        $"Process {Id} {(HasExited ? $"exited with code {ExitCode}" : "is running")}. Its output:\n{Output}\nIts errors:\n{Errors}";

    /// <summary>The exit code and the output stay available.</summary>
    public void Dispose()
    {
        if (!HasExited) Kill();
        _process.WaitForExit();
        _process.StandardInput.BaseStream.Dispose();
        GC.SuppressFinalize(this);
    }

    public async ValueTask DisposeAsync()
    {
        if (!HasExited) Kill();
        await _process.WaitForExitAsync();
        GC.SuppressFinalize(this);
    }

    private static void OnLine(string? line, ConcurrentQueue<string> kept, Action<string>? handler)
    {
        if (line is null) return;
        if (handler is null) kept.Enqueue(line);
        else handler(line);
    }
}
