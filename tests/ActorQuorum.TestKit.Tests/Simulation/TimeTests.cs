namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class TimeTests
{
    [Fact]
    public void Endless_steps_without_time_advancing_are_a_violation()
    {
        var simulation = new TestKit.Processes.Simulation(seed: 1);
        simulation.After(TimeSpan.FromSeconds(3), Again);
        var broken = Should.Throw<GuaranteeViolationException>(() => simulation.RunFor(TimeSpan.FromSeconds(10)));
        broken.Guarantee.ShouldBe("TimeMovesOn");
        broken.Message.ShouldContain("at 3 s");

        void Again() => simulation.After(TimeSpan.Zero, Again);
    }

    [Fact]
    public void Any_number_of_steps_is_allowed_while_time_advances()
    {
        var simulation = new TestKit.Processes.Simulation(seed: 1);
        simulation.After(TimeSpan.FromTicks(1), Again);
        simulation.RunFor(TimeSpan.FromTicks(1_500_000));
        simulation.Steps.ShouldBe(1_500_000);

        void Again() => simulation.After(TimeSpan.FromTicks(1), Again);
    }
}
