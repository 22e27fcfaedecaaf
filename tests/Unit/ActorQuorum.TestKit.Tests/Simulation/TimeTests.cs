namespace ActorQuorum.TestKit.Tests.Simulation;

public sealed class TimeTests
{
    [Fact]
    public void Endless_steps_without_time_advancing_are_a_violation()
    {
        var simulation = new TestKit.Processes.Simulation(seed: 1);
        simulation.After(TimeSpan.FromSeconds(3), Reschedule);
        var violation = Should.Throw<GuaranteeViolationException>(() => simulation.RunFor(TimeSpan.FromSeconds(10)));
        violation.Guarantee.ShouldBe("TimeMovesOn");
        violation.Message.ShouldContain("at 3 s");

        void Reschedule() => simulation.After(TimeSpan.Zero, Reschedule);
    }

    [Fact]
    public void Any_number_of_steps_is_allowed_while_time_advances()
    {
        var simulation = new TestKit.Processes.Simulation(seed: 1);
        simulation.After(TimeSpan.FromTicks(1), Reschedule);
        simulation.RunFor(TimeSpan.FromTicks(1_500_000));
        simulation.Steps.ShouldBe(1_500_000);

        void Reschedule() => simulation.After(TimeSpan.FromTicks(1), Reschedule);
    }
}
