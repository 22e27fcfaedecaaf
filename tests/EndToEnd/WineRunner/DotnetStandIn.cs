using System.Diagnostics;
using System.Text;

namespace WineRunner;

/// <summary>Stands in for <c>dotnet LIBRARY</c>, which some tests start. The runtime's packages have no <c>dotnet.exe</c>.</summary>
internal static class DotnetStandIn
{
    public static bool IsCalled => Path.GetFileName(Environment.ProcessPath) == "dotnet.exe";

    /// <summary>Runs the library through a copy of this program's launcher, in which it replaces the name of the library.</summary>
    public static int Run(string library, string[] arguments)
    {
        var launcher = File.ReadAllBytes(Environment.ProcessPath!);
        var name = launcher.AsSpan(launcher.AsSpan().IndexOf("WineRunner.dll\0"u8));
        Encoding.UTF8.GetBytes($"{Path.GetFileName(library)}\0").CopyTo(name);
        var path = Path.ChangeExtension(library, $"{Environment.ProcessId}.exe");
        File.WriteAllBytes(path, launcher);
        using var process = Process.Start(path, arguments);
        process.WaitForExit();
        File.Delete(path);
        return process.ExitCode;
    }
}
