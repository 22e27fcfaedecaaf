using System.Diagnostics;
using System.Globalization;

namespace ActorQuorum.Benchmarks.Harness;

/// <summary>The resources that a running process has used so far.</summary>
internal static class ProcessUse
{
    extension(ChildProcess child)
    {
        public TimeSpan ProcessorTime => Ask(child, process => process.TotalProcessorTime);

        public long MemoryBytes => Ask(child, process => process.WorkingSet64);

        /// <summary>The resident memory without mapped files. Only Linux reports it.</summary>
        public long PrivateBytes => 1024 * Sum($"/proc/{child.Id}/status", "RssAnon:");

        /// <summary>The bytes that the process has caused to be written to the disk. Only Linux reports it.</summary>
        public long WrittenBytes => Sum($"/proc/{child.Id}/io", "write_bytes:");
    }

    private static T Ask<T>(ChildProcess child, Func<Process, T> read)
    {
        using var process = Process.GetProcessById(child.Id);
        return read(process);
    }

    private static long Sum(string file, params string[] names) => File.ReadLines(file)
        .Select(line => line.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))
        .Where(words => names.Contains(words[0]))
        .Sum(words => long.Parse(words[1], CultureInfo.InvariantCulture));
}
