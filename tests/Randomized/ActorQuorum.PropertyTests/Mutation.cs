using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace ActorQuorum.PropertyTests;

/// <summary>An injected bug: a flipped comparison, a dropped condition or a skipped call. One build holds many, behind switches.</summary>
/// <param name="Node">An expression, or a statement.</param>
/// <param name="Effect">The name of the switch's method.</param>
internal sealed record Mutation(SyntaxNode Node, string Effect)
{
    /// <summary>
    /// The name of an array in the <see cref="AppContext"/>. A mutation is on if the item with its number is negative. Otherwise
    /// that item is set whenever the mutation would make a difference.
    /// </summary>
    public const string Switches = "switches";

    private const string SwitchClass = $$"""

        file static class Switch
        {
            private static readonly int[] s_all = (int[])System.AppContext.GetData("{{Switches}}")!;

            public static bool Skipped(int number) => s_all[number] < 0 || (s_all[number] = number) < 0;
            public static bool Flipped(int number, bool value) => value ^ Skipped(number);
            public static bool True(int number, bool value) => value || Skipped(number);
            public static bool False(int number, bool value) => value && !Skipped(number);
        }
        """;

    private string Path => Node.SyntaxTree.FilePath;

    private ProjectCompiler Compiler => ProjectCompiler.ForProject(Repository.FindProjectOf(Path));

    /// <summary>Picks mutations uniformly at random, and skips those that do not compile or that overlap another mutation.</summary>
    /// <remarks>The environment variable MUTATION_NAMES can hold a pattern, to select one file's mutations or retry a survivor.</remarks>
    public static List<Mutation> Sample(int seed, int count)
    {
        var pattern = new Regex(Environment.GetEnvironmentVariable("MUTATION_NAMES") ?? "");
        Mutation[] all =
        [
            .. MeasuredCode.Files.Keys.SelectMany(path => MeasuredCode.Parse(path).DescendantNodes(node => !MeasuredCode.IsCheck(node)))
                .SelectMany(Find).Where(mutation => pattern.IsMatch($"{mutation}")),
        ];
        new Random(seed).Shuffle(all);
        List<Mutation> sampled = [];
        foreach (var mutation in all.TakeWhile(_ => sampled.Count < count))
        {
            var overlaps = sampled.Exists(other => other.Path == mutation.Path && other.Node.Span.OverlapsWith(mutation.Node.Span));
            if (!overlaps && mutation.Compiler.Accepts(mutation.Path, Apply([(0, mutation)]))) sampled.Add(mutation);
        }

        Console.WriteLine($"sampled from {all.Length} possible mutations");
        return sampled;
    }

    /// <summary>The mutations get the numbers from 1.</summary>
    public static IEnumerable<(string Name, byte[] Bytes)> Compile(List<Mutation> mutations) => mutations.Index()
        .GroupBy(mutation => mutation.Item.Compiler)
        .Select(project => project.Key.Compile(
            project.GroupBy(mutation => mutation.Item.Path).Select(file => (file.Key, Apply([.. file])))));

    public override string ToString() =>
        $"{Path}:{Node.GetLocation().GetLineSpan().StartLinePosition.Line + 1}: {Effect}: {Regex.Replace($"{Node}", @"\s+", " ")}";

    private static string Apply(List<(int Index, Mutation Item)> mutations)
    {
        var text = mutations[0].Item.Node.SyntaxTree.ToString();
        foreach (var (index, (node, effect)) in mutations.OrderByDescending(mutation => mutation.Item.Node.SpanStart))
        {
            var switched = node is StatementSyntax
                ? $"{{ if (!Switch.{effect}({index + 1})) {node} }}"
                : $"Switch.{effect}({index + 1}, {node})";
            text = text[..node.SpanStart] + switched + text[node.Span.End..];
        }

        return text + SwitchClass;
    }

    private static IEnumerable<Mutation> Find(SyntaxNode node)
    {
        if (node is BinaryExpressionSyntax { OperatorToken.Text: "<" or "<=" or ">" or ">=" or "==" or "!=" })
            yield return new(node, "Flipped");
        if (node.Parent is BinaryExpressionSyntax { OperatorToken.Text: "&&" or "||" } whole && node.RawKind != whole.RawKind)
            yield return new(node, whole.IsKind(SyntaxKind.LogicalAndExpression) ? "True" : "False");
        if (node.Parent is IfStatementSyntax test && test.Condition == node) yield return new(node, "False");
        if (node is ExpressionStatementSyntax { Expression: InvocationExpressionSyntax or AwaitExpressionSyntax } call
            && !MeasuredCode.IsCheck(call.Expression))
            yield return new(node, "Skipped");
    }
}
