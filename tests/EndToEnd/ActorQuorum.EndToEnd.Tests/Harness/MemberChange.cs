namespace ActorQuorum.EndToEnd.Tests.Harness;

internal static class MemberChange
{
    /// <summary>
    /// Runs a command that changes the members, and requires it to succeed. It is repeated only after the two refusals that mean
    /// "not yet" (docs/operate/members.md), because no status shows when their cause has ended.
    /// </summary>
    public static Task<CliProcess> RunAsync(Func<CliProcess> start) => Poll.GetAsync<CliProcess>("the members can change", async () =>
    {
        var result = await CliProcess.RunAsync(start());
        if (result.ExitCode != 0 && (result.HasPrinted("change is in progress") || result.HasPrinted("in sync with leader"))) return null;
        result.ExitCode.ShouldBe(0, result.ToString());
        return result;
    });
}
