using System.Globalization;
using Xunit.Abstractions;

namespace ActorQuorum.Server.Tests.Costs;

/// <summary>Compares the counts of <see cref="CostProgram"/> with <c>budgets.txt</c>.</summary>
public sealed class CostTests(ITestOutputHelper output)
{
    private const string BudgetFile = "tests/Unit/ActorQuorum.Server.Tests/Costs/budgets.txt";

    [Fact]
    [Trait("Length", "medium")]
    public async Task Requests_and_stored_data_stay_within_their_budgets()
    {
        var table = await MeasureAsync();
        output.WriteLine(table);
        var (counts, budgets) = (Parse(table), Parse(await File.ReadAllTextAsync(Path.Combine(Repository.Root, BudgetFile))));
        counts.Keys.ShouldBe(budgets.Keys, ignoreOrder: true);
        List<string> problems = [];
        foreach (var (name, budget) in budgets)
        {
            var count = counts[name];
            if (count > budget)
                problems.Add($"{name}: {count} exceeds the budget of {budget}. A budget rises only with a reason in the commit message.");

            // This also finds a counter that no longer counts.
            if (count < budget * 0.8) problems.Add($"{name}: {count} is more than a fifth below the budget of {budget}. Lower the budget.");
        }

        if (problems.Count > 0) Assert.Fail($"See {BudgetFile}.\n{string.Join('\n', problems)}");
    }

    private static async Task<string> MeasureAsync()
    {
        var options = new ChildOptions
        {
            // The sizes of pools depend on the memory and on the processors.
            HeapBytes = 1 << 30,
            Variables =
            {
                ["DOTNET_PROCESSOR_COUNT"] = "2",

                // Optimized code allocates less, and tiered compilation would switch to it at an arbitrary moment.
                ["DOTNET_TieredCompilation"] = "0",
            },
        };
        using var directory = ScratchFolder.InTemp();
        await using var process = new ChildProcess([typeof(CostProgram).Assembly.Location, directory.Path], options);
        (await process.WaitForExitAsync(TimeSpan.FromMinutes(5))).ShouldBe(0, process.Errors);
        return process.Output;
    }

    /// <summary>Reads the cells of tables. A row without numbers names the columns.</summary>
    private static Dictionary<string, long> Parse(string text)
    {
        Dictionary<string, long> cells = [];
        string[] columns = [];
        foreach (var line in text.Split('\n').Where(line => line.Contains('|') && !line.StartsWith('#')))
        {
            var row = line.Split('|', StringSplitOptions.TrimEntries);
            if (!char.IsAsciiDigit(row[1][0]))
                columns = row;
            else
                for (var i = 1; i < row.Length; i++) cells.Add($"{row[0]}, {columns[i]}", long.Parse(row[i], CultureInfo.InvariantCulture));
        }

        return cells;
    }
}
