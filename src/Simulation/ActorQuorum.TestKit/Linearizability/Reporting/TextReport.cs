using System.Globalization;
using System.Text;

namespace ActorQuorum.TestKit.Linearizability.Reporting;

/// <summary>
/// Formats the counterexample of a linearizability check as plain text: its last operations, followed by the partial linearizations that
/// got furthest.
/// </summary>
internal static class TextReport
{
    private const int MaxOperations = 60;
    private const int MaxSteps = 12;

    public static string Render(Counterexample counterexample)
    {
        var text = new StringBuilder();
        var events = counterexample.Operations.Count + counterexample.Operations.Count(o => o.ReturnEvent is not null);
        var key = counterexample.Key is null ? "" : $" for key '{counterexample.Key}'";
        var shortest = counterexample.IsShortest ? "The shortest prefix" : "A prefix (a shorter one may exist: a search ran out of steps)";
        var last = counterexample.Last.Number;
        WriteLine(text, $"Not linearizable{key}. {shortest} that has no order: {events} events, up to the return of operation {last}.");
        WriteLine(text, $"The operation that could not be placed: {FormatRow(counterexample.Unplaced)}");
        WriteLine(text, $"");
        WriteOperations(text, counterexample);
        WriteLine(text, $"");
        WriteLine(text, $"The orders that got furthest:");
        foreach (var order in counterexample.FurthestOrders) WriteOrder(text, order, counterexample.Unplaced);
        return text.ToString();
    }

    private static void WriteOperations(StringBuilder text, Counterexample counterexample)
    {
        WriteLine(text, $"Its operations, by call (time of call .. time of return):");
        var skipped = Math.Max(0, counterexample.Operations.Count - MaxOperations);
        if (skipped > 0) WriteLine(text, $"    ... {skipped} earlier operations");
        foreach (var operation in counterexample.Operations.Skip(skipped))
            WriteLine(text, $"  {(operation == counterexample.Unplaced ? '!' : ' ')} {FormatRow(operation)}");
    }

    private static void WriteOrder(StringBuilder text, PartialLinearization order, ShownOperation unplaced)
    {
        var skipped = Math.Max(0, order.Steps.Count - MaxSteps);
        var steps = order.Steps.Skip(skipped).Select(s => $"#{s.Operation.Number} {s.Operation.Text}");
        WriteLine(text, $"  - {(skipped > 0 ? $"({skipped} operations), " : "")}{string.Join(", ", steps)}");
        WriteLine(text, $"      leads to {order.Final}; #{unplaced.Number} {unplaced.Text} does not fit");
    }

    private static string FormatRow(ShownOperation o) =>
        string.Create(CultureInfo.InvariantCulture, $"#{o.Number} client {o.Client}: {o.Text}  ({o.CallTime} .. {FormatReturn(o)})");

    private static string FormatReturn(ShownOperation o) => (o.ReturnEvent, o.ReturnTime) switch
    {
        (not null, { } time) => time.ToString(CultureInfo.InvariantCulture),
        (null, not null) => "still running",
        _ => "no response",
    };

    private static void WriteLine(StringBuilder text, FormattableString line) =>
        text.Append(line.ToString(CultureInfo.InvariantCulture)).Append('\n');
}
