using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks docs/start/features.md. A hidden comment maps each feature to test classes and values of the <c>Row</c> trait.</summary>
public sealed partial class FeatureTableTests
{
    private static readonly string s_page = Path.Combine(Repository.Root, "docs", "start", "features.md");
    private static readonly string s_tests = Path.Combine(Repository.Root, "tests");

    public static TheoryData<string, int> Systems => new() { { "QC", 14 }, { "CO", 9 }, { "RN", 10 }, { "RP", 9 } };

    [Theory]
    [MemberData(nameof(Systems))]
    public void Each_row_belongs_to_exactly_one_feature(string system, int rows)
    {
        var found = ListedRows().Where(row => row.StartsWith(system + "-", StringComparison.Ordinal)).ToArray();

        found.ShouldBe(Enumerable.Range(1, rows).Select(number => $"{system}-{number}").ToArray(), ignoreOrder: true);
    }

    [Fact]
    public void Each_feature_names_test_classes_that_exist()
    {
        var classes = Directory.EnumerateFiles(s_tests, "*Tests.cs", SearchOption.AllDirectories)
            .Select(Path.GetFileNameWithoutExtension).ToHashSet();

        foreach (var feature in Features())
        {
            TestClass().IsMatch(feature).ShouldBeTrue($"no test is listed for {feature}");
            foreach (Match match in TestClass().Matches(feature))
                classes.ShouldContain(match.Groups["name"].Value, feature);
        }
    }

    [Fact]
    public void Each_row_trait_belongs_to_a_feature()
    {
        var testedRows = Directory.EnumerateFiles(s_tests, "*.cs", SearchOption.AllDirectories)
            .SelectMany(File.ReadLines).SelectMany(line => RowTrait().Matches(line).Select(match => match.Groups["row"].Value)).ToHashSet();

        testedRows.Except(ListedRows()).ShouldBeEmpty();
    }

    private static IEnumerable<string> Features() => File.ReadLines(s_page).Where(line => Feature().IsMatch(line));

    private static IEnumerable<string> ListedRows() => Features().SelectMany(line => Row().Matches(line).Select(match => match.Value));

    // A line of a table, except its header and the separator below it.
    [GeneratedRegex(@"^\| (?!you need \||---)")]
    private static partial Regex Feature();

    [GeneratedRegex(@"\b[A-Z]{2}-\d+\b")]
    private static partial Regex Row();

    [GeneratedRegex(@"\b(?<name>\w+Tests)\b")]
    private static partial Regex TestClass();

    [GeneratedRegex("Trait\\(\"Row\", \"(?<row>[A-Z]{2}-\\d+)\"\\)")]
    private static partial Regex RowTrait();
}
