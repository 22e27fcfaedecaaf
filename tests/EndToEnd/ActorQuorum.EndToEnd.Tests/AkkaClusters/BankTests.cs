using ActorQuorum.Chaos.Banking;
using ActorQuorum.EndToEnd.Tests.Harness;
using Xunit.Abstractions;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

/// <summary>The short run of docs/internals/soak-tests.md, and its checks.</summary>
public sealed class BankTests(ITestOutputHelper output)
{
    [SkippableFact]
    [Trait("Length", "long")]
    public async Task No_transfer_is_lost_or_doubled_by_a_kill_a_pause_and_a_partition()
    {
        var (folder, report) = await ChaosDriver.RunAsync("bank", "1", "3", $"{ChaosDriver.GetProgram("samples", "Bank")}.dll");
        using (folder)
        {
            output.WriteLine(report);
            report.ShouldMatch("(?s)Kill,.*Pause,.*ClusterPartition,.*transfers accepted: [1-9].*money gained or lost: 0");
        }
    }

    [SkippableFact]
    [Trait("Length", "long")]
    public async Task No_transfer_is_lost_or_doubled_while_the_journal_grows_to_three_clusters()
    {
        var bank = $"{ChaosDriver.GetProgram("samples", "Bank")}.dll";
        var (folder, report) = await ChaosDriver.RunAsync("bank", "1", "3", bank, CliProcess.Library);
        using (folder)
        {
            output.WriteLine(report);
            report.ShouldMatch("(?s)Kill,.*Partition,.*KillAll,.*money gained or lost: 0\\s+journal: .* 341 slices on third");
        }
    }

    [Fact]
    public void Two_clusters_are_reported_only_if_they_run_at_the_same_time()
    {
        var views = new BankViews();
        views.Add(Sees('a', "ab"));
        views.Add(Sees('b', "b"));
        views.Add(Sees('a', "ab"));
        views.Add(Sees('c', "c"));
        views.Add(Sees('c', "c"));
        views.Clusters.ShouldBe(2);

        Should.Throw<InvalidDataException>(() => views.Add(Sees('b', "b"))).Message.ShouldStartWith("two clusters: b sees");

        static BankView Sees(char self, string members) => new($"{self}", members.ToDictionary(member => $"{member}", _ => "Up"), 0);
    }

    [Fact]
    public void The_ledger_counts_each_accepted_transfer_once_and_reports_a_changed_answer()
    {
        var (ledger, rent) = (new Ledger(), new Transfer("rent", "ann", "bob", 300));
        ledger.Add(rent, isAccepted: true);
        ledger.Add(rent, isAccepted: true);
        ledger.Add(new("car", "ann", "bob", 5000), isAccepted: false);

        ledger.GetBalances().ShouldBe(new Dictionary<string, long> { ["ann"] = 700, ["bob"] = 1300 });
        Should.Throw<InvalidDataException>(() => ledger.Add(rent, isAccepted: false));
    }
}
