using ActorQuorum.Core.Tests.Voting.Harness;
using ActorQuorum.Core.Voting;

namespace ActorQuorum.Core.Tests.Voting;

[Trait("Row", "QC-11")]
public sealed class LeavingLogTests
{
    private readonly VotingCoreCluster _cluster = new();

    [Theory]
    [InlineData(nameof(OnMinority.Wait))]
    [InlineData(nameof(OnMinority.Stop))]
    public void Only_a_leaving_node_logs_that_it_leaves(string onMinority)
    {
        var a = _cluster.Start("A", configure: options => options with { OnMinority = Enum.Parse<OnMinority>(onMinority) });
        _cluster.Start("B", 8081);
        _cluster.RunUntil(() => a.IsActing && a.Core.Roster.Members.Length == 2, 6, "two agree");
        _cluster["B"].Crash();
        _cluster.RunFor(3);

        const string cause =
            "more nodes are lost than connected: 1 live, including itself, and 1 lost. A majority needs more live nodes than lost ones.";
        var awaited = a.Events.OfType<MajorityAwaited>().Select(e => e.Cause);
        if (onMinority == nameof(OnMinority.Wait)) awaited.ShouldBe([cause]);
        else a.Stop!.Text.ShouldBe("It is dispatching because " + cause);
        a.Roles.ShouldAllBe(change => !change.Cause.Contains("It is dispatching", StringComparison.Ordinal));
    }
}
