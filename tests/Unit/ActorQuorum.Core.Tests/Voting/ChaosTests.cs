using System.Globalization;
using ActorQuorum.Core.Tests.Voting.Harness;

namespace ActorQuorum.Core.Tests.Voting;

public sealed class ChaosTests
{
    [Fact]
    [Trait("Row", "QC-14")]
    [Trait("Length", "long")]
    public void Random_faults_never_cause_two_masters_and_one_is_elected_afterwards()
    {
        var failures = new List<string>();
        var (from, count) = Range();
        for (var seed = from; seed < from + count; seed++)
        {
            try
            {
                new VotingChaos(seed).Run(20);
            }
            catch (Exception failure) when (failure is not OutOfMemoryException)
            {
                failures.Add($"seed {seed}: {failure.Message.Split('\n')[0]}");
                if (failures.Count == 1) failures.Add(failure.ToString());
            }
        }

        failures.ShouldBeEmpty();
    }

    private static (ulong From, ulong Count) Range() =>
        Environment.GetEnvironmentVariable("VOTING_SEEDS")?.Split('+') is [var from, var count]
            ? (ulong.Parse(from, CultureInfo.InvariantCulture), ulong.Parse(count, CultureInfo.InvariantCulture))
            : (1, 200);
}
