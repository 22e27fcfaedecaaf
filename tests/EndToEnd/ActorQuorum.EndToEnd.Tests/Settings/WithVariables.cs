using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Settings;

/// <summary>Starts <c>aq</c> with environment variables, given as NAME=VALUE.</summary>
internal sealed class WithVariables(params string[] variables)
{
    public CliProcess Start(params string[] arguments) =>
        CliProcess.StartProgram("env", [.. variables, "dotnet", CliProcess.Library, .. arguments]);

    public Task<CliProcess> RunAsync(params string[] arguments) => CliProcess.RunAsync(Start(arguments));

    /// <summary>Runs a command once, requires it to succeed, and returns its output.</summary>
    public async Task<string> SucceedAsync(params string[] arguments) => (await Start(arguments).ShouldSucceedAsync()).Output;
}
