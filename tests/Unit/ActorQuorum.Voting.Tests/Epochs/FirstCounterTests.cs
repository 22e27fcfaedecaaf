namespace ActorQuorum.Voting.Tests.Epochs;

[Trait("Row", "QC-14")]
public sealed class FirstCounterTests
{
    [Theory]
    [InlineData(1970, 0, 0)]
    [InlineData(2026, 315_360_000, 315_360_000)]
    [InlineData(2038, 1, uint.MaxValue)]
    [InlineData(9999, uint.MaxValue, 99_999_999_999_999)]
    public void A_clock_gives_a_counter_that_other_nodes_and_Lua_can_handle(int year, long min, long max) =>
        VotingStartup.GetFirstCounter(new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds())
            .ShouldBeInRange(min, max);
}
