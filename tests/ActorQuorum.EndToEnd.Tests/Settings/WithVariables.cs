using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>Starts <c>aq</c> with environment variables, given as NAME=VALUE.</summary>
internal sealed class WithVariables(params string[] variables)
{
    public CliProcess Start(params string[] arguments) =>
        CliProcess.StartProgram("env", [.. variables, "dotnet", CliProcess.Library, .. arguments]);

    public Task<CliProcess> RunAsync(params string[] arguments) => CliProcess.RunAsync(Start(arguments));

    /// <summary>Repeats a command until it succeeds, and returns its output.</summary>
    public async Task<string> SucceedAsync(params string[] arguments)
    {
        CliProcess? last = null;
        await Eventually.HoldsAsync(
            $"aq {arguments[0]} succeeds", async () => (last = await RunAsync(arguments)).ExitCode == 0, () => $"{last}");
        return last!.Output;
    }
}
