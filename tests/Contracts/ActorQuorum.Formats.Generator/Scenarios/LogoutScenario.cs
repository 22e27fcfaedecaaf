using ActorQuorum.Formats.Generator.Answers;
using ActorQuorum.Formats.Generator.Builds;

namespace ActorQuorum.Formats.Generator.Scenarios;

/// <summary>
/// Records the example <c>logouts</c>. Its snapshot and its log each have one logout, and its log also has the changes that take
/// permissions away.
/// </summary>
internal static class LogoutScenario
{
    public static async Task RunAsync(Build build, ExampleSet examples)
    {
        using var workspace = new Workspace(build);
        workspace.Configure(1, [1], "storage.segment-size = 64KiB");
        await workspace.StartAsync(1);
        var node = workspace[1];
        await Workload.WriteAndCompactAsync(node);
        await Workload.EnableAuthenticationAsync(node);
        await Workload.AddWriterRoleAsync(node);
        await node.CallAsync("actorquorum/logout");
        await workspace.RunAsync(
            "snapshot", "save", "unused.snap", "--endpoints", Ports.Client(1), "--user", $"root:{Workload.RootPassword}");

        await node.LogInAsync("root", Workload.RootPassword);
        await node.CallAsync("actorquorum/logout");
        await node.LogInAsync("root", Workload.RootPassword);
        await node.CallAsync("auth/user/revoke", new { name = "zoë", role = "reader" });
        await node.CallAsync("auth/role/revoke", new { role = "reader", key = Workload.Utf8("note") });
        await node.CallAsync("auth/role/delete", new { role = "writer" });
        await node.CallAsync("auth/disable");
        var expected = await Transcript.RecordAsync(node, ["cluster", "users", "roles", "history"]);
        await workspace.StopAsync(1);
        examples.Add("logouts", expected, workspace.Root, "n1.conf", "data");
    }
}
