using System.Diagnostics;
using System.Globalization;

namespace ActorQuorum.Benchmarks.Harness;

internal sealed class ChildProcess : IDisposable
{
    private readonly Process _process;

    public ChildProcess(string program, IEnumerable<string> arguments, Action<string>? onOutputLine = null, long? heapBytes = null)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["NO_COLOR"] = "1" },
        };
        if (heapBytes is { } limit) start.Environment["DOTNET_GCHeapHardLimit"] = $"{limit:x}";
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) =>
        {
            if (line.Data is { } text) onOutputLine?.Invoke(text);
        };
        _process.ErrorDataReceived += static (_, _) => { };
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public TimeSpan ProcessorTime
    {
        get
        {
            _process.Refresh();
            return _process.TotalProcessorTime;
        }
    }

    public long MemoryBytes
    {
        get
        {
            _process.Refresh();
            return _process.WorkingSet64;
        }
    }

    /// <summary>The resident memory without mapped files. Only Linux reports it.</summary>
    public long PrivateBytes => 1024 * long.Parse(
        File.ReadLines($"/proc/{_process.Id}/status").First(line => line.StartsWith("RssAnon:", StringComparison.Ordinal))[8..^2],
        CultureInfo.InvariantCulture);

    /// <summary>The bytes that the process has caused to be written to the disk. Only Linux reports it.</summary>
    public long WrittenBytes => long.Parse(
        File.ReadLines($"/proc/{_process.Id}/io").First(line => line.StartsWith("write_bytes:", StringComparison.Ordinal))[12..],
        CultureInfo.InvariantCulture);

    /// <summary>How often the threads that exist now have left a processor. Only Linux reports it.</summary>
    public long ThreadSwitches => Directory.EnumerateDirectories($"/proc/{_process.Id}/task").Sum(CountSwitches);

    public void Type(string line)
    {
        _process.StandardInput.WriteLine(line);
        _process.StandardInput.Flush();
    }

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        if (!_process.HasExited) Kill();
        _process.Dispose();
    }

    private static long CountSwitches(string thread)
    {
        try
        {
            return File.ReadLines(Path.Combine(thread, "status")).Where(line => line.Contains("ctxt_switches:", StringComparison.Ordinal))
                .Sum(line => long.Parse(line.Split(':')[1], CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            // The thread has just ended.
            return 0;
        }
    }
}
