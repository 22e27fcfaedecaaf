using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.Platform.ChildProcesses;

/// <summary>
/// A process as Linux describes it in <c>/proc</c>. <see cref="ProcessTree"/> uses it to find and signal the descendants of a child
/// process.
/// </summary>
/// <param name="Id">The process id.</param>
/// <param name="Parent">The id of the parent.</param>
/// <param name="Session">The id of the session.</param>
/// <param name="StartTime">The start time in clock ticks. It distinguishes processes that had the same id.</param>
/// <param name="IsZombie">Whether the process has exited, and its parent has not read the exit code yet.</param>
/// <param name="IgnoresHangup">Whether the process ignores SIGHUP, as it does under <c>nohup</c>.</param>
internal sealed partial record ProcessEntry(int Id, int Parent, int Session, long StartTime, bool IsZombie, bool IgnoresHangup)
{
    public const int Kill = 9;
    public const int Terminate = 15;

    private const int MaxEnvironmentBytes = 1 << 20;
    private const int MaxStatusBytes = 1 << 10;

    /// <summary>
    /// Whether processes can be listed. This is false if <c>/proc</c> belongs to another PID namespace, because a signal to one of its ids
    /// would reach the wrong process.
    /// </summary>
    public static bool IsSupported { get; } = OperatingSystem.IsLinux() && Read("self")?.Id == Environment.ProcessId;

    public static ProcessEntry Current => Read("self") ?? throw new IOException("/proc/self/stat cannot be read.");

    public static List<ProcessEntry> ReadAll() =>
    [
        .. Directory.GetDirectories("/proc").Select(path => Path.GetFileName(path))
            .Where(name => char.IsAsciiDigit(name[0])).Select(Read).OfType<ProcessEntry>(),
    ];

    /// <summary>Sends a signal, and ignores a process that has exited or belongs to another user.</summary>
    public static void Signal(int id, int signal)
    {
        // Other values address whole groups of processes.
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(id);
        _ = SendSignal(id, signal);
    }

    /// <summary>Whether the process was detached from an ancestor on purpose, with <c>setsid</c> or <c>nohup</c>.</summary>
    public bool IsDaemon(ProcessEntry ancestor) => Session != ancestor.Session || (IgnoresHangup && !ancestor.IgnoresHangup);

    /// <summary>Whether the process was started with this environment variable.</summary>
    public bool HasEnvironmentVariable(string name, string value) =>
        ReadFile($"/proc/{Id}/environ", MaxEnvironmentBytes).Contains($"{name}={value}\0", StringComparison.Ordinal);

    private static ProcessEntry? Read(string name)
    {
        // The format is "ID (PROGRAM) STATE PARENT GROUP SESSION ...". The program's name can contain spaces and parentheses.
        var text = ReadFile($"/proc/{name}/stat", MaxStatusBytes);
        var fields = text[(text.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (fields.Length < 31) return null;
        var id = text[..text.IndexOf(' ', StringComparison.Ordinal)];

        // The indexes are those of proc(5) minus 3: ppid, session, starttime, state, and the mask of ignored signals, whose bit 0 is
        // SIGHUP.
        return new(
            (int)Parse(id), (int)Parse(fields[1]), (int)Parse(fields[3]), Parse(fields[19]),
            IsZombie: fields[0] is "Z" or "X", IgnoresHangup: (Parse(fields[30]) & 1) != 0);

        static long Parse(string number) => long.Parse(number, CultureInfo.InvariantCulture);
    }

    /// <summary>Returns an empty string if the process has exited or is hidden from this user.</summary>
    private static string ReadFile(string path, int maxBytes)
    {
        try
        {
            using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferSize: 0);
            var text = new StringBuilder();
            Span<byte> buffer = stackalloc byte[4096];
            while (text.Length < maxBytes && file.Read(buffer) is > 0 and var count)
                text.Append(Encoding.Latin1.GetString(buffer[..count]));
            return text.ToString();
        }
        catch (Exception e) when (e.IsIOError)
        {
            return "";
        }
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int SendSignal(int process, int signal);
}
