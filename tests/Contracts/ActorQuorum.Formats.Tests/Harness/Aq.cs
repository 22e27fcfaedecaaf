using ActorQuorum.Cli;
using ActorQuorum.Cli.Invocation;

namespace ActorQuorum.Formats.Tests.Harness;

/// <summary>Runs commands of <c>aq</c> in this process.</summary>
internal static class Aq
{
    // The console belongs to the whole process, so only one command can use it at a time.
    private static readonly SemaphoreSlim s_console = new(1);

    public static async Task<(int ExitCode, string Output)> RunAsync(params string[] arguments)
    {
        await s_console.WaitAsync();
        var (standardOutput, standardError) = (Console.Out, Console.Error);
        using var output = new StringWriter();
        try
        {
            Console.SetOut(output);
            Console.SetError(output);
            return (await CommandLine.RunAsync(arguments), output.ToString());
        }
        finally
        {
            Console.SetOut(standardOutput);
            Console.SetError(standardError);
            s_console.Release();
        }
    }

    public static async Task<string> ShouldSucceedAsync(params string[] arguments)
    {
        var (exitCode, output) = await RunAsync(arguments);
        exitCode.ShouldBe(0, output);
        return output;
    }

    public static async Task<string> ShouldFailAsync(params string[] arguments)
    {
        var (exitCode, output) = await RunAsync(arguments);
        exitCode.ShouldBe(ExitCode.Failed, output);
        return output;
    }
}
