using System.Text.RegularExpressions;

namespace ActorQuorum.Docs.Tests;

/// <summary>Checks the table that maps the features of the reference systems to tests.</summary>
public sealed partial class ReferenceRowsTests
{
    private static readonly string s_page = Path.Combine(Repository.Root, "docs", "reference-rows.md");

    public static TheoryData<string, int> Systems => new() { { "QC", 14 }, { "CO", 9 }, { "RN", 10 }, { "RP", 9 } };

    [Theory]
    [MemberData(nameof(Systems))]
    public void Each_row_is_listed_once_and_has_a_test_or_is_marked_open(string system, int rows)
    {
        var found = Rows().Where(row => row.Name.StartsWith(system + "-", StringComparison.Ordinal)).ToArray();

        found.Select(row => row.Name).ShouldBe(Enumerable.Range(1, rows).Select(number => $"{system}-{number}"));
        foreach (var (name, shownBy) in found)
        {
            var isShownOrOpen = shownBy.Contains("**open**", StringComparison.Ordinal) || TestClass().IsMatch(shownBy);
            isShownOrOpen.ShouldBeTrue($"{name} lists no test and is not marked open");
        }
    }

    [Fact]
    public void Each_test_class_in_the_table_exists()
    {
        var classes = Directory.EnumerateFiles(Path.Combine(Repository.Root, "tests"), "*Tests.cs", SearchOption.AllDirectories)
            .Select(Path.GetFileNameWithoutExtension).ToHashSet();

        foreach (var (name, shownBy) in Rows())
            foreach (Match match in TestClass().Matches(shownBy))
                classes.ShouldContain(match.Groups["name"].Value, name);
    }

    [Fact]
    public void No_row_with_a_test_is_marked_open()
    {
        var open = Rows().Where(row => row.ShownBy == "**open**").Select(row => row.Name).ToHashSet();
        var testedRows = Directory.EnumerateFiles(Path.Combine(Repository.Root, "tests"), "*.cs", SearchOption.AllDirectories)
            .SelectMany(File.ReadLines).SelectMany(line => RowTrait().Matches(line).Select(match => match.Groups["row"].Value)).ToHashSet();

        open.Intersect(testedRows).ShouldBeEmpty();
    }

    private static IEnumerable<(string Name, string ShownBy)> Rows() =>
        from line in File.ReadLines(s_page)
        let row = Row().Match(line)
        where row.Success
        select (row.Groups["name"].Value, row.Groups["shown"].Value);

    [GeneratedRegex(@"^\| (?<name>[A-Z]{2}-\d+) \| .+ \| (?<shown>.+) \|$")]
    private static partial Regex Row();

    [GeneratedRegex("`(?<name>\\w+Tests)`")]
    private static partial Regex TestClass();

    [GeneratedRegex("Trait\\(\"Row\", \"(?<row>[A-Z]{2}-\\d+)\"\\)")]
    private static partial Regex RowTrait();
}
