using System.Globalization;
using ActorQuorum.EndToEnd.Tests.Harness;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>
/// Compares the answers to random KV requests between a real etcd and a node. A failure prints the seed that reproduces it.
/// </summary>
[Trait("Row", "RN-2")]
public sealed class RandomCallsTests(ITestOutputHelper output)
{
    private const int Calls = 1200;

    // With few keys, requests often affect the same key. With many keys, the tree has several levels.
    private const int Few = 10;
    private const int Many = 150;

    [SkippableTheory]
    [InlineData(1, Few)]
    [InlineData(2, Many)]
    public async Task Random_requests_match_etcd(int seed, int keys)
    {
        Skip.IfNot(RealEtcd.IsInstalled, RealEtcd.SkipReason);
        output.WriteLine($"seed {seed}, {keys} keys");
        await using var pair = new EtcdPair();
        await pair.InitializeAsync();
        var calls = new RandomCalls(seed, keys);
        var outcomes = new SortedDictionary<string, int>(StringComparer.Ordinal);
        for (var number = 1; number <= Calls; number++)
        {
            var call = calls.Next(pair.Revision);
            var answer = await CompareAsync(pair, call, $"seed {seed}, {keys} keys, request {number}");
            var outcome = $"{call.Method} {answer.Code.ToString(CultureInfo.InvariantCulture)} {answer.Text}";
            outcomes[outcome] = outcomes.GetValueOrDefault(outcome) + 1;
        }

        foreach (var (outcome, count) in outcomes)
            output.WriteLine($"{count,6} {outcome}");
        outcomes.Count.ShouldBeGreaterThan(15, "the requests cause every kind of answer");
    }

    private static async Task<WireAnswer> CompareAsync(EtcdPair pair, KeyValueCall call, string where)
    {
        try
        {
            return await pair.CompareAsync(call);
        }
        catch (ShouldAssertException e)
        {
            throw new ShouldAssertException($"{where}: {e.Message}", e);
        }
    }
}
