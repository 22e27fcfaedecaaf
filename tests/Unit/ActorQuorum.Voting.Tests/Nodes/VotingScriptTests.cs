using Microsoft.Extensions.Logging.Abstractions;

namespace ActorQuorum.Voting.Tests.Nodes;

[Trait("Row", "QC-9")]
public sealed class VotingScriptTests
{
    [Fact]
    public async Task A_node_does_not_start_if_a_script_is_missing()
    {
        var missing = Path.Combine(AppContext.BaseDirectory, "missing");
        var options = new VotingNodeOptions
        {
            ListenAddress = "127.0.0.1", BroadcastAddress = "127.255.255.255", Roles = new() { OnLeader = missing },
        };
        (await Should.ThrowAsync<IOException>(() => VotingNode.StartAsync(options, NullLoggerFactory.Instance)))
            .Message.ShouldStartWith($"on-leader: the script {missing} does not exist");
    }
}
