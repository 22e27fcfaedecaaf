using ActorQuorum.Cli;
using ActorQuorum.Cli.Commands.Options;

namespace ActorQuorum.EndToEnd.Tests.Commands;

public sealed class DurationTests
{
    [Theory]
    [InlineData("get k --timeout 500ms", 500)]
    [InlineData("get k --timeout 5", 5_000)]
    [InlineData("bench put --seconds 1.5", 1_500)]
    [InlineData("bench put --seconds 2m", 120_000)]
    [InlineData("bench put --warmup 0", 0)]
    [InlineData("bench put --warmup 250ms", 250)]
    [InlineData("simulate --duration 30s", 30_000)]
    [InlineData("simulate --duration 1h", 3_600_000)]
    [InlineData("vote --script-timeout 90s", 90_000)]
    [InlineData("vote --discovery-window 3", 3_000)]
    [InlineData("vote --lost 4s", 4_000)]
    public void A_duration_without_a_unit_is_in_seconds(string line, int milliseconds) =>
        Read(line).ShouldBe(TimeSpan.FromMilliseconds(milliseconds));

    [Theory]
    [InlineData("simulate --duration soon", "--duration: 'soon' is not a duration such as 500ms, 10s, 2m or 1h.")]
    [InlineData("simulate --duration 0", "--duration 0 is out of range: 100ms to 24h.")]
    [InlineData("get k --timeout 2h", "--timeout 2h is out of range: 1ms to 1h.")]
    public void An_invalid_duration_is_rejected_with_its_option(string line, string error) =>
        CommandLine.Build().Parse(line).Errors.Select(problem => problem.Message).ShouldBe([error]);

    [Fact]
    public void The_default_applies_without_the_option()
    {
        var parsed = CommandLine.Build().Parse("simulate");
        parsed.CommandResult.Command.Options.OfType<DurationOption>().Single().GetValue(parsed).ShouldBe(TimeSpan.FromSeconds(30));
    }

    private static TimeSpan Read(string line)
    {
        var parsed = CommandLine.Build().Parse(line);
        parsed.Errors.ShouldBeEmpty();
        return parsed.CommandResult.Command.Options.OfType<DurationOption>()
            .Single(option => line.Contains(option.Name, StringComparison.Ordinal))
            .GetValue(parsed);
    }
}
