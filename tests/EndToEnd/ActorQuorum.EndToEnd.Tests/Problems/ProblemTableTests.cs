using System.Text.RegularExpressions;
using ActorQuorum.Replicas;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.Problems;

/// <summary>No other test runs meanwhile, because the rows already fill a small machine.</summary>
[Collection(nameof(ProblemTableTests))]
[CollectionDefinition(nameof(ProblemTableTests), DisableParallelization = true)]
public sealed class ProblemTableTests(RowRuns runs, ITestOutputHelper output) : IClassFixture<RowRuns>
{
    public static TheoryData<string> GetKinds(bool isLong) => [.. RowRuns.Select(isLong).Select(row => row.Name)];

    [Fact]
    public void Each_kind_has_one_row() =>
        ProblemTable.Rows.Select(row => row.Kind).ShouldBe(Enum.GetValues<ProblemKind>(), ignoreOrder: true);

    [Fact]
    public void The_reference_page_has_each_kind_with_its_severity_and_the_remedy_of_its_row()
    {
        var documented = File.ReadLines(Path.Combine(Repository.Root, "docs", "reference", "problems.md"))
            .Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(line => line.Split('|', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .ToDictionary(cells => cells[0].Trim('`'), cells => (Severity: cells[1], Remedy: cells[^1]));

        documented.Keys.ShouldBe(ProblemTable.Rows.Select(row => row.Name), ignoreOrder: true);
        foreach (var row in ProblemTable.Rows)
        {
            row.Remedy.ShouldNotBeEmpty(row.Name);
            documented[row.Name].Severity.ShouldBe(DescribeSeverity(row.Kind), row.Name);
            RemoveMarkup(documented[row.Name].Remedy).ShouldContain(RemoveMarkup(row.Remedy), Case.Insensitive, row.Name);
        }
    }

    [Theory]
    [MemberData(nameof(GetKinds), false)]
    public async Task A_problem_shows_everywhere_until_its_remedy_is_followed(string kind) =>
        output.WriteLine($"{kind} took {await runs.WaitAsync(kind, isLong: false)}.");

    [Theory]
    [MemberData(nameof(GetKinds), true)]
    [Trait("Length", "long")]
    public async Task A_slow_problem_shows_everywhere_until_its_remedy_is_followed(string kind) =>
        output.WriteLine($"{kind} took {await runs.WaitAsync(kind, isLong: true)}.");

    private static string DescribeSeverity(ProblemKind kind)
    {
        // The NOSPACE alarm fails /health in place of its problem.
        var severity = kind == ProblemKind.NoSpace ? Severity.Unhealthy : kind.GetSeverity();
        var name = severity switch { Severity.NotReady => "not ready", Severity.Unhealthy => "unhealthy", _ => "warning" };
        return kind.MakesUnhealthy() ? $"{name}, drains" : name;
    }

    private static string RemoveMarkup(string text) => Regex.Replace(text, @"[`\[]|\]\([^)]*\)", "");
}
