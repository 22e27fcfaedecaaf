using System.Text;

namespace ActorQuorum.Cli.Invocation;

/// <summary>Makes text in pipes and files UTF-8. On Windows, .NET would use the console's code page, which lacks most characters.</summary>
internal static class RedirectedText
{
    public static Encoding Utf8 { get; } = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);

    /// <remarks>Setting <see cref="Console.OutputEncoding"/> would change the console for all programs that share it.</remarks>
    public static void UseUtf8()
    {
        if (!OperatingSystem.IsWindows()) return;
        if (Console.IsOutputRedirected) Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), Utf8) { AutoFlush = true });
        if (Console.IsErrorRedirected) Console.SetError(new StreamWriter(Console.OpenStandardError(), Utf8) { AutoFlush = true });
        if (Console.IsInputRedirected) Console.SetIn(new StreamReader(Console.OpenStandardInput(), Utf8));
    }
}
