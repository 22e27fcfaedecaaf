using System.Diagnostics;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Builds command lines that start another instance of this program.</summary>
internal static class ThisProgram
{
    public const string Name = "aq";

    private static readonly string Executable =
        Environment.ProcessPath ?? throw new CommandFailedException("The path of this program is unknown.");

    private static readonly bool IsRunByDotnet =
        string.Equals(Path.GetFileNameWithoutExtension(Executable), "dotnet", StringComparison.OrdinalIgnoreCase);

    private static readonly string Library = Path.Combine(AppContext.BaseDirectory, "aq.dll");

    public static ProcessStartInfo StartInfo(IEnumerable<string> arguments) =>
        new(Executable, IsRunByDotnet ? [Library, .. arguments] : arguments);

    /// <summary>Returns the command line that a user would type for these arguments.</summary>
    public static string FormatCommandLine(params IEnumerable<string> arguments) =>
        string.Join(' ', ((IEnumerable<string>)[.. GetInvocation(), .. arguments]).Select(Quote));

    private static string[] GetInvocation()
    {
        if (IsRunByDotnet)
            return ["dotnet", Library];
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator);
        return folders.Contains(Path.GetDirectoryName(Executable)) ? [Path.GetFileNameWithoutExtension(Executable)] : [Executable];
    }

    private static string Quote(string word) =>
        !OperatingSystem.IsWindows() && word.AsSpan().ContainsAny("$`\"\\!") ? $"'{word.Replace("'", @"'\''")}'"
        : word.Any(" '&;|<>()*?[]{}#".Contains) ? $"\"{word}\""
        : word;
}
