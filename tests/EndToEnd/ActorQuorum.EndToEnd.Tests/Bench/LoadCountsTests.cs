using ActorQuorum.Cli.Bench;

namespace ActorQuorum.EndToEnd.Tests.Bench;

public sealed class LoadCountsTests
{
    [Fact]
    public void The_total_includes_errors_whose_reason_was_not_stored()
    {
        var (connection, total) = (new LoadCounts(), new LoadCounts());
        for (var i = 0; i < 100; i++) connection.RecordFailure($"reason {i}", 2);
        total.Add(connection);
        total.Errors.ShouldBe(200);
    }
}
