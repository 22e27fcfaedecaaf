using ActorQuorum.EndToEnd.Tests.Harness;

namespace ActorQuorum.EndToEnd.Tests.Commands.Users;

public sealed class ControlCharacterTests
{
    [Fact]
    [Trait("Length", "medium")]
    public async Task Names_of_users_and_roles_cannot_control_the_terminal()
    {
        const string Name = "é\e]0;title\a";
        await using var cluster = new RealCluster(1);
        await cluster.StartAsync();
        string[][] commands =
        [
            ["user", "add", Name, "--no-password"], ["role", "add", Name], ["user", "grant-role", Name, Name],
            ["user", "list"], ["role", "list"], ["user", "list", "-w", "table"], ["user", "show", Name], ["role", "show", Name],
        ];

        foreach (var command in commands)
        {
            var output = (await CliProcess.SucceedAsync([.. command, "--endpoints", cluster.Endpoints])).Output;

            output.ShouldContain(@"é\x1b]0;title\x07");
            output.ShouldNotContain('\e');
        }
    }
}
