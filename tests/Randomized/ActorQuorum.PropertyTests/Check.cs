using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Xunit.Sdk;

namespace ActorQuorum.PropertyTests;

/// <summary>Assertions whose failures say which expression was wrong, what was expected and what was found.</summary>
/// <remarks>
/// <see cref="FailureReport"/> adds the seed, the replay command and the violated property, which is the name of the kind's method.
/// Shouldly's assertions also name their expression, so both styles are fine. Avoid xunit's <c>Assert.True</c> and <c>Equal</c>.
/// To count an ordinary unit test in the coverage gate, see <see cref="GateUnitTests"/>.
/// </remarks>
internal static class Check
{
    /// <param name="condition">What must be true.</param>
    /// <param name="state">The values that explain a failure, as in <c>Check.That(sent &lt;= limit, (sent, limit))</c>.</param>
    /// <param name="conditionText">Supplied by the compiler.</param>
    /// <param name="stateText">Supplied by the compiler.</param>
    public static void That(
        [DoesNotReturnIf(false)] bool condition, object? state = null,
        [CallerArgumentExpression(nameof(condition))] string conditionText = "",
        [CallerArgumentExpression(nameof(state))] string stateText = "")
    {
        if (!condition) throw Failure(conditionText, "true", "false", state, stateText);
    }

    /// <summary>Also names the rule that the condition stands for.</summary>
    public static void That(
        [DoesNotReturnIf(false)] bool condition, string rule, object? state,
        [CallerArgumentExpression(nameof(condition))] string conditionText = "",
        [CallerArgumentExpression(nameof(state))] string stateText = "")
    {
        if (!condition) throw Failure(conditionText, rule, "false", state, stateText);
    }

    public static void InRange<T>(T actual, T low, T high, [CallerArgumentExpression(nameof(actual))] string actualText = "")
        where T : IComparable<T>
    {
        if (actual.CompareTo(low) < 0 || actual.CompareTo(high) > 0) throw Failure(actualText, $"from {low} to {high}", $"{actual}");
    }

    public static void AtMost<T>(T actual, T limit, string? rule = null, [CallerArgumentExpression(nameof(actual))] string actualText = "")
        where T : IComparable<T>
    {
        if (actual.CompareTo(limit) > 0) throw Failure(actualText, $"at most {limit}", $"{actual}", rule);
    }

    public static void AtLeast<T>(T actual, T limit, string? rule = null, [CallerArgumentExpression(nameof(actual))] string actualText = "")
        where T : IComparable<T>
    {
        if (actual.CompareTo(limit) < 0) throw Failure(actualText, $"at least {limit}", $"{actual}", rule);
    }

    public static void SameItems<T>(
        IEnumerable<T> expected, IEnumerable<T> actual, object? state = null,
        [CallerArgumentExpression(nameof(actual))] string actualText = "", [CallerArgumentExpression(nameof(state))] string stateText = "")
    {
        if (!expected.SequenceEqual(actual)) throw Failure(actualText, Format(expected), Format(actual), state, stateText);
    }

    /// <summary>Compares like xunit, so sequences are equal when their items are.</summary>
    public static void Equal<T>(
        T expected, T actual, object? state = null,
        [CallerArgumentExpression(nameof(expected))] string expectedText = "",
        [CallerArgumentExpression(nameof(actual))] string actualText = "",
        [CallerArgumentExpression(nameof(state))] string stateText = "")
    {
        if (EqualityComparer<T>.Default.Equals(expected, actual)) return;
        if (Record.Exception(() => Assert.Equal(expected, actual)) is null) return;
        var value = Format(expected);
        var source = value.Equals(expectedText, StringComparison.OrdinalIgnoreCase) ? "" : $" (from {expectedText})";
        throw Failure(actualText, value + source, Format(actual), state, stateText);
    }

    private static XunitException Failure(string subject, string expected, string actual, object? state = null, string stateText = "")
    {
        var context = state switch { null => "", string text => $"\ndetail:   {text}", _ => $"\nstate:    {stateText} = {Format(state)}" };
        return new($"{subject}\nexpected: {expected}\nactual:   {actual}{context}");
    }

    private static string Format(object? value) => value switch
    {
        null => "null",
        string text => $"\"{text}\"",
        byte[] bytes => Convert.ToHexString(bytes),
        ITuple tuple => $"({string.Join(", ", Enumerable.Range(0, tuple.Length).Select(index => Format(tuple[index])))})",
        System.Collections.IEnumerable items => $"[{string.Join(", ", items.Cast<object?>().Select(Format))}]",
        _ => $"{value}",
    };

    /// <summary>Assertions for a comparison with a model. A failure names the violated invariant, and shows the model's state.</summary>
    /// <param name="describeState">Called only for a failure.</param>
    internal sealed class Invariants(Func<object> describeState)
    {
        /// <summary><paramref name="subject"/> is the part of the model that is compared, such as one of several watches.</summary>
        public void Require(
            string invariant, [DoesNotReturnIf(false)] bool condition, object? subject = null,
            [CallerArgumentExpression(nameof(condition))] string conditionText = "") =>
            RequireEqual(invariant, true, condition, subject, conditionText);

        public void RequireEqual<T>(
            string invariant, T expected, T actual, object? subject = null,
            [CallerArgumentExpression(nameof(actual))] string actualText = "")
        {
            if (EqualityComparer<T>.Default.Equals(expected, actual)) return;
            if (Record.Exception(() => Assert.Equal(expected, actual)) is null) return;
            throw new XunitException($"""
                violated invariant: {invariant}
                checked:  {actualText}{(subject is null ? "" : $"\nsubject:  {Format(subject)}")}
                expected: {Format(expected)}
                actual:   {Format(actual)}
                state:    {describeState()}
                """);
        }
    }
}
