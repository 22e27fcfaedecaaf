using System.Buffers;
using System.ComponentModel;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace ActorQuorum.Platform.ChildProcesses;

/// <summary>
/// Resolves a command as a Windows shell would: searches PATH, tries the known extensions, and runs batch files through cmd.exe and
/// PowerShell scripts through PowerShell. Process.Start by itself runs only executables.
/// </summary>
/// <param name="folders">Where to look for a command without a folder, in order.</param>
/// <param name="systemFolder">The folder of cmd.exe and Windows PowerShell.</param>
internal sealed partial class WindowsCommand(IReadOnlyList<string> folders, string systemFolder)
{
    private const int InvalidParameter = 87;

    private static readonly string[] s_extensions = [".com", ".exe", ".bat", ".cmd", ".ps1"];

    private static readonly SearchValues<char> s_safeCharacters =
        SearchValues.Create(@"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:/\@+*?");

    /// <summary>Returns the start information for a command. On other systems, the command is used unchanged.</summary>
    /// <exception cref="Win32Exception">An argument cannot be passed to a batch file.</exception>
    public static ProcessStartInfo CreateStartInfo(string command, IReadOnlyList<string> arguments)
    {
        if (!OperatingSystem.IsWindows()) return new(command, arguments);
        var path = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(';', StringSplitOptions.RemoveEmptyEntries);
        string[] current = Environment.GetEnvironmentVariable("NoDefaultCurrentDirectoryInExePath") is null ? ["."] : [];
        return new WindowsCommand([.. current, .. path.Select(folder => folder.Trim('"'))], Environment.SystemDirectory)
            .Resolve(command, arguments);
    }

    public static bool HasKnownExtension(string path) => s_extensions.Contains(Path.GetExtension(path), StringComparer.OrdinalIgnoreCase);

    /// <inheritdoc cref="CreateStartInfo" path="/exception"/>
    public ProcessStartInfo Resolve(string command, IReadOnlyList<string> arguments)
    {
        if (Find(command, Path.GetFileName(command) == command ? folders : ["."]) is not { } file) return new(command, arguments);
        return Path.GetExtension(file).ToUpperInvariant() switch
        {
            ".PS1" => new(FindPowerShell(), ["-NoLogo", "-NoProfile", "-ExecutionPolicy", "Bypass", "-File", file, .. arguments]),
            ".BAT" or ".CMD" => new(
                Path.Combine(systemFolder, "cmd.exe"),
                $"/d /e:on /v:off /s /c \"{string.Join(' ', [Quote(file), .. arguments.Select(QuoteIfNeeded)])}\""),
            _ => new(file, arguments),
        };
    }

    private static string? Find(string command, IEnumerable<string> places)
    {
        string[] names = HasKnownExtension(command) ? [command] : [.. s_extensions.Select(extension => command + extension)];
        var found = places.SelectMany(folder => names.Select(name => Path.Combine(folder, name))).FirstOrDefault(File.Exists);
        return found is null ? null : Path.GetFullPath(found);
    }

    private static string QuoteIfNeeded(string argument) =>
        argument.Length > 0 && !argument.AsSpan().ContainsAnyExcept(s_safeCharacters) ? argument : Quote(argument);

    /// <summary>
    /// Quotes an argument for cmd.exe, to prevent command injection. Quotes protect all special characters except the percent sign, so each
    /// percent sign is followed by <c>%cd:~,%</c>, which expands to nothing and keeps it from starting an environment variable's name.
    /// </summary>
    private static string Quote(string argument)
    {
        if (argument.AsSpan().ContainsAny('\r', '\n'))
            throw new Win32Exception(InvalidParameter, "a batch file cannot get an argument with a line break");
        var text = BackslashesBeforeQuote().Replace(argument, "$0$0").Replace("\"", "\"\"", StringComparison.Ordinal);
        return $"\"{text.Replace("%", "%%cd:~,%", StringComparison.Ordinal)}\"";
    }

    [GeneratedRegex("""\\+(?="|$)""")]
    private static partial Regex BackslashesBeforeQuote();

    private string FindPowerShell() => Find("pwsh.exe", folders.Where(Path.IsPathRooted))
        ?? Path.Combine(systemFolder, "WindowsPowerShell", "v1.0", "powershell.exe");
}
