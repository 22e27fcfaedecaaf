namespace ActorQuorum.Compatibility.Tests;

/// <summary>The lists in <c>Released</c>. Each line is one item that scripts can rely on, and its first word is the item's kind.</summary>
internal static class ReleasedItems
{
    public const string FilePattern = "*.released.txt";

    private const string Folder = "tests/Contracts/ActorQuorum.Compatibility.Tests/Released";

    public static IReadOnlySet<string> All { get; } = Directory.EnumerateFiles(Path.Combine(Repository.Root, Folder), FilePattern)
        .SelectMany(File.ReadLines).Where(IsItem).ToHashSet();

    public static bool IsItem(string line) => line.Length > 0 && line[0] != '#';

    public static string[] OfKind(params string[] kinds)
    {
        string[] items = [.. All.Where(item => kinds.Contains(item.Split(' ')[0]))];
        items.ShouldNotBeEmpty($"{Folder} has no line that begins with {string.Join(" or ", kinds)}.");
        return items;
    }

    public static void AssertNoneIsLost(IEnumerable<string> lost) => AssertEmpty(
        lost, "These items were released, and no longer work. Scripts rely on them: bring them back, hidden if you prefer.");

    public static void AssertAreRecorded(IEnumerable<string> offered) => AssertEmpty(
        offered.Where(item => !All.Contains(item)),
        $"These items are new. Once they are on main, they must work for ever. If their names are final, append these lines to "
        + $"{Folder}/later.released.txt.");

    public static void AssertEmpty(IEnumerable<string> items, string advice)
    {
        var lines = string.Join('\n', items.Distinct().Order(StringComparer.Ordinal));
        Assert.True(lines.Length == 0, $"{advice}\n\n{lines}\n");
    }
}
