using ActorQuorum.TestKit.Linearizability;
using ActorQuorum.TestKit.Linearizability.Models;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.TestKit.Tests.Linearizability.Histories;

/// <summary>A random operation, and the time at which a register executes it.</summary>
internal sealed record RandomOperation(RegisterInput Input, int Call, int Effect, int Return, bool IsLost, int ErrorSeed);

/// <summary>Generates histories of a correct register, optionally with one wrong answer.</summary>
internal static class RandomHistories
{
    /// <summary>Creates operations within a time span. The shorter the span, the more of them overlap.</summary>
    public static Arbitrary<RandomOperation[]> Operations(int operations, int time, int values, int lostPercent) => Arb.From(
        OneOperation(time, values, lostPercent).ArrayOf(operations),
        generated => Enumerable.Range(0, generated.Length).Select(i => generated.Where((_, at) => at != i).ToArray()));

    public static List<Operation<RegisterInput, RegisterOutput>> CreateHistory(IEnumerable<RandomOperation> generated)
    {
        var model = new RegisterModel();
        var value = model.Initial;
        var history = new List<Operation<RegisterInput, RegisterOutput>>();
        foreach (var operation in generated.OrderBy(d => d.Effect))
        {
            var output = operation.Input.Kind switch
            {
                RegisterOperation.Read => RegisterOutput.Read(value),
                RegisterOperation.CompareAndSet when value != operation.Input.Expected => RegisterOutput.Unchanged,
                _ => RegisterOutput.Done,
            };
            if (operation.Input.Kind != RegisterOperation.Read && output.Succeeded) value = operation.Input.Value;
            history.Add(operation.IsLost
                ? new(history.Count, operation.Input, operation.Call)
                : new(history.Count, operation.Input, output, operation.Call, operation.Return));
        }

        return history;
    }

    public static List<Operation<RegisterInput, RegisterOutput>> CreateHistoryWithWrongAnswer(IReadOnlyList<RandomOperation> generated)
    {
        var history = CreateHistory(generated);
        var at = history.FindIndex(
            o => o.Outcome.IsKnown && o.Input.Kind != RegisterOperation.Write && (o.CallTime + o.Client) % 3 == generated[0].ErrorSeed);
        if (at < 0) return history;
        var o = history[at];
        var wrongAnswer = o.Input.Kind == RegisterOperation.Read
            ? RegisterOutput.Read(((o.Outcome.Output.Value ?? 0) + 1 + generated[0].ErrorSeed) % 3)
            : new RegisterOutput(!o.Outcome.Output.Succeeded);
        history[at] = new(o.Client, o.Input, wrongAnswer, o.CallTime, o.ReturnTime!.Value);
        return history;
    }

    private static Gen<RandomOperation> OneOperation(int time, int values, int lostPercent) =>
        from kind in Gen.Elements(RegisterOperation.Read, RegisterOperation.Read, RegisterOperation.Write, RegisterOperation.CompareAndSet)
        from value in Gen.Choose(0, values - 1)
        from expected in Gen.Choose(0, values - 1)
        from call in Gen.Choose(0, time)
        from before in Gen.Choose(0, 12)
        from after in Gen.Choose(0, 12)
        from lost in Gen.Choose(0, 99)
        from errorSeed in Gen.Choose(0, 2)
        select new RandomOperation(
            CreateInput(kind, value, expected), call, call + before, call + before + after, lost < lostPercent, errorSeed);

    private static RegisterInput CreateInput(RegisterOperation kind, int value, int expected) => kind switch
    {
        RegisterOperation.Read => RegisterInput.Read,
        RegisterOperation.Write => RegisterInput.Write(value),
        _ => RegisterInput.CompareAndSet(expected, value),
    };
}
