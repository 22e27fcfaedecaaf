using ActorQuorum.Platform.Files;
using Microsoft.Extensions.Time.Testing;

namespace ActorQuorum.Tests.Platform;

public sealed class FileDescriptorBudgetTests
{
    [Theory]
    [InlineData(1000)]
    [InlineData(10_000)]
    public void Accepting_a_connection_visits_the_same_number_of_descriptors_however_many_are_open(int connections)
    {
        var time = new FakeTimeProvider();
        var open = 0;
        var visited = 0;
        var budget = new FileDescriptorBudget(1 << 20, CountOpen, time);

        for (; open < connections; open++)
        {
            time.Advance(TimeSpan.FromMilliseconds(10));
            budget.AddConnection();
            budget.Count();
        }

        (visited / connections).ShouldBeInRange(1, 15);
        budget.Used.ShouldBe(connections);

        int CountOpen()
        {
            visited += open;
            return open;
        }
    }
}
