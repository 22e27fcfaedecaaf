using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Models;
using ActorQuorum.TestKit.Linearizability.Searching;
using ActorQuorum.TestKit.Tests.Linearizability.Histories;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.TestKit.Tests.Linearizability;

/// <summary>Tests the checker on histories from a correct register, and compares its verdicts with a brute-force search.</summary>
public sealed class PropertyTests
{
    private static readonly RegisterModel Model = new();

    [Theory]
    [Trait("Length", "long")]
    [InlineData(12, 20, 3, 20)]
    [InlineData(150, 300, 3, 10)]
    [InlineData(300, 2000, 40, 5)]
    public void The_history_of_a_correct_register_is_linearizable(int operations, int time, int values, int lostPercent) =>
        Check(RandomHistories.Operations(operations, time, values, lostPercent), 100, generated =>
        {
            var history = RandomHistories.CreateHistory(generated);
            var timeline = Timeline<RegisterInput, RegisterOutput>.Of(history);
            var end = new LinearizationSearch<long?, RegisterInput, RegisterOutput>(Model, timeline, 5_000_000).Run();
            end.Verdict.ShouldBe(Verdict.Linearizable);
            ShouldExplain(end.Order, history);
        });

    /// <summary>Few distinct values, heavy overlap and many missing answers make the search prune many orders.</summary>
    [Theory]
    [InlineData(5, 10, 30)]
    [InlineData(7, 25, 40)]
    [InlineData(8, 40, 15)]
    [InlineData(7, 12, 70)]
    [Trait("Length", "long")]
    public void The_checker_gives_the_same_result_as_trying_all_orders(int operations, int time, int lostPercent)
    {
        var (linearizableCount, nonLinearizableCount) = (0, 0);
        Check(RandomHistories.Operations(operations, time, 3, lostPercent), 3000, generated =>
        {
            var history = generated.Length == 0 ? [] : RandomHistories.CreateHistoryWithWrongAnswer(generated);
            var expected = BruteForce.IsLinearizable(Model, history);
            LinearizabilityChecker.Check(Model, history).IsLinearizable.ShouldBe(expected);
            if (expected) linearizableCount++;
            else nonLinearizableCount++;
        });
        linearizableCount.ShouldBeGreaterThan(100);
        nonLinearizableCount.ShouldBeGreaterThan(100);
    }

    [Theory]
    [InlineData(6, 20, 20)]
    [InlineData(8, 40, 40)]
    [Trait("Length", "long")]
    public void A_counterexample_is_the_shortest_prefix_that_cannot_be_linearized(int operations, int time, int lostPercent)
    {
        var later = 0;
        Check(RandomHistories.Operations(operations, time, 3, lostPercent), 1500, generated =>
        {
            var history = generated.Length == 0 ? [] : RandomHistories.CreateHistoryWithWrongAnswer(generated);
            var counterexample = LinearizabilityChecker.Check(Model, history).Counterexample;
            (counterexample?.Last.ReturnTime).ShouldBe(BruteForce.ShortestPrefix(Model, history));
            if (counterexample is null) return;
            counterexample.IsShortest.ShouldBeTrue();
            counterexample.FurthestOrders.ShouldNotBeEmpty();
            if (counterexample.Unplaced != counterexample.Last) later++;
        });
        later.ShouldBeGreaterThan(0, "in some prefixes, the last return excludes another operation");
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_history_of_several_keys_is_linearizable_if_each_key_is() =>
        Check(RandomHistories.Operations(8, 20, 3, 20), 500, generated =>
        {
            var byParity = generated.Select((draw, at) => (draw, at)).ToLookup(d => d.at % 2, d => d.draw);
            var parts = byParity.Select(part => (part.Key, History: RandomHistories.CreateHistoryWithWrongAnswer([.. part]))).ToList();
            var whole = parts.SelectMany(p => p.History.Select(o => Keyed(o, p.Key))).ToList();
            var result = LinearizabilityChecker.Check(new KeyedRegisters(), whole);
            result.IsLinearizable.ShouldBe(parts.TrueForAll(p => BruteForce.IsLinearizable(Model, p.History)));
            (result.Counterexample?.Last.ReturnTime).ShouldBe(parts.Min(p => BruteForce.ShortestPrefix(Model, p.History)));
        });

    private static void Check(Arbitrary<RandomOperation[]> generated, int count, Action<RandomOperation[]> property) =>
        Prop.ForAll(generated, property).Check(Config.QuickThrowOnFailure.WithMaxTest(count).WithReplay(2026, 11));

    /// <summary>
    /// Checks that the linearization contains each answered operation once, respects real-time order and is legal in the model.
    /// </summary>
    private static void ShouldExplain(
        IReadOnlyList<RankedOperation<RegisterInput, RegisterOutput>> order, List<Operation<RegisterInput, RegisterOutput>> history)
    {
        order.Select(o => o.Operation).Distinct().Count().ShouldBe(order.Count);
        order.Count(o => !o.HasUnknownOutcome).ShouldBe(history.Count(o => o.Outcome.IsKnown));
        var state = Model.Initial;
        var latestCall = long.MinValue;
        foreach (var (operation, _, _) in order)
        {
            latestCall = Math.Max(latestCall, operation.CallTime);
            (operation.ReturnTime ?? long.MaxValue).ShouldBeGreaterThanOrEqualTo(latestCall);
            (var isLegal, state) = Model.Step(state, operation.Input, operation.Outcome);
            isLegal.ShouldBeTrue();
        }
    }

    private static Operation<(int, RegisterInput), RegisterOutput> Keyed(Operation<RegisterInput, RegisterOutput> o, int key) =>
        o.ReturnTime is { } end
            ? new(o.Client, (key, o.Input), o.Outcome.Output, o.CallTime, end)
            : new(o.Client, (key, o.Input), o.CallTime);

    private sealed class KeyedRegisters : Model<long?, (int Key, RegisterInput Input), RegisterOutput>
    {
        public override long? Initial => Model.Initial;

        public override (bool IsLegal, long? Next) Step(
            long? state, (int Key, RegisterInput Input) input, Outcome<RegisterOutput> outcome) =>
            Model.Step(state, input.Input, outcome);

        public override object? KeyOf((int Key, RegisterInput Input) input) => input.Key;
    }
}
