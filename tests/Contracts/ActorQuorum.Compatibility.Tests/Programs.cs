namespace ActorQuorum.Compatibility.Tests;

/// <summary>Runs <c>aq</c> under its current or its former name.</summary>
internal static class Programs
{
    public static readonly string OldCommand = Path.Combine(AppContext.BaseDirectory, "actorquorum-cli.dll");

    public static async Task<ChildProcess> RunAsync(string[] command, ChildOptions? options = null)
    {
        await using var child = new ChildProcess(command, options);
        await child.WaitForExitAsync();
        return child;
    }

    /// <summary>Returns the output.</summary>
    public static string ShouldSucceed(this ChildProcess ended)
    {
        ended.ExitCode.ShouldBe(0, ended.Errors);
        return ended.Output;
    }
}
