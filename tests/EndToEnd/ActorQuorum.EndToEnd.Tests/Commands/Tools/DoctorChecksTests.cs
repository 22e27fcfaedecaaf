using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Cli.Doctor;
using ActorQuorum.Cli.Output;
using ActorQuorum.Etcd;
using ActorQuorum.Tls;

namespace ActorQuorum.EndToEnd.Tests.Commands.Tools;

/// <summary>The thresholds of <c>aq doctor</c> for older releases. Each case changes the second of two healthy members.</summary>
public sealed class DoctorChecksTests
{
    private static readonly DateTimeOffset s_now = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static readonly Dictionary<string, (string? Check, Action<StatusResponse> Change)> s_cases = new()
    {
        ["nothing"] = (null, _ => { }),
        ["no leader"] = ("leader", status => status.Leader = 0),
        ["a cut link"] = ("connections", Report("member-unreachable")),
        ["etcd beside a node"] = ("versions", status => status.ProductVersion = ""),
        ["another cluster"] = ("members", status => status.Header.ClusterId++),
        ["slow flushes"] = ("disk latency", Report("slow-flushes")),
        ["little room"] = ("disk room", Report("small-disk")),
        ["few descriptors"] = ("descriptors", Report("few-descriptors")),
        ["a full heap"] = ("memory", Report("memory-nearly-full")),
        ["an expiring certificate"] = ("certificates", Report("certificate-expiring")),
        ["a full journal"] = ("alarms", Report("journal-full")),
        ["no backup"] = ("backups", Report("backup-overdue")),
        ["a third member's loss"] =
            ("other problems", status => status.Problems.Add(new StatusProblem { Member = 3, Kind = "lost-values" })),
        ["an outdated report"] = (null, status => status.Problems.Add(new StatusProblem { Member = 1, Kind = "starting" })),
    };

    public static TheoryData<string> Cases => [.. s_cases.Keys];

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_fault_fails_only_its_own_check(string name)
    {
        var (expected, change) = s_cases[name];
        var second = Healthy(2);
        change(second.Status!);
        Run(second).Where(check => check.Result == "failed").Select(check => check.Name).SingleOrDefault().ShouldBe(expected);
    }

    [Theory]
    [InlineData("memberID:2 alarm:NOSPACE ", 10_000, "alarms")]
    [InlineData("", 5000, null)]
    [InlineData("", 4999, "lag")]
    public void The_problems_of_etcd_are_derived_from_its_status(string error, ulong appliedIndex, string? expected)
    {
        var etcd = Healthy(1);
        (etcd.Status!.Examination, etcd.Status.ProductVersion, etcd.Status.RaftAppliedIndex) = (null, "", appliedIndex);
        etcd.Status.Errors.Add(error);

        var checks = new ClusterChecks([etcd], s_now, null).Run();

        checks.Where(check => check.Result == "failed").Select(check => check.Name).SingleOrDefault().ShouldBe(expected);
    }

    [Fact]
    public void A_machine_has_a_problem_only_beyond_each_threshold()
    {
        MachineProblems.CheckFlushes("n1", count: 100, medianMs: 50, p99Ms: 250).ShouldBeNull();
        MachineProblems.CheckFlushes("n1", count: 100, medianMs: 51, p99Ms: 250).ShouldNotBeNull();
        MachineProblems.CheckFlushes("n1", count: 100, medianMs: 50, p99Ms: 251).ShouldNotBeNull();
        MachineProblems.CheckFlushes("n1", count: 10, medianMs: 50, p99Ms: 900).ShouldBeNull();
        MachineProblems.CheckFreeSpace("n1", 512 << 20).ShouldBeNull();
        MachineProblems.CheckFreeSpace("n1", 511 << 20).ShouldNotBeNull();
        MachineProblems.CheckDescriptors("n1", 1024).ShouldBeNull();
        MachineProblems.CheckDescriptors("n1", 1023).ShouldNotBeNull();
    }

    [Fact]
    public void The_measurements_of_a_member_that_lists_its_problems_are_not_judged_again()
    {
        var current = Healthy(2);
        current.Status!.SpareVoters = 0;
        current.Status.Examination.FlushMedianMs = 51;

        Run(current).ShouldAllBe(check => check.Result == "ok");
    }

    [Fact]
    public void The_cause_of_an_alarm_replaces_the_general_advice()
    {
        var full = Healthy(2);
        full.Status!.Errors.Add("memberID:2 alarm:NOSPACE ");
        full.Status.Problems.Add(new StatusProblem { Member = 2, Kind = "no-space", Description = "The quota is reached." });

        Run(full).SelectMany(check => check.Findings).ShouldHaveSingleItem().Problem.ShouldBe("The quota is reached.");
    }

    [Theory]
    [InlineData("memberID:18446744073709551615 alarm:NOSPACE ", "the alarm NOSPACE is active for n18446744073709551615")]
    [InlineData("alarm:CORRUPT ", "the alarm CORRUPT is active")]
    [InlineData("actorquorum: the alarm: a text", null)]
    public void An_alarm_is_shown_with_the_name_of_its_member(string error, string? expected) =>
        (ReportedAlarm.Parse(error)?.Describe(id => $"n{id}")).ShouldBe(expected);

    [Fact]
    public void An_etcd_server_is_listed_as_not_checked()
    {
        var etcd = Healthy(2);
        (etcd.Status!.Examination, etcd.Status.ProductVersion, etcd.Status.Version) = (null, "", "3.5.0");
        Run(etcd).Single(check => check.Name == "clocks").Unchecked.ShouldBe(["n2 (etcd 3.5.0)"]);
    }

    [Fact]
    public void The_certificate_of_the_command_is_checked_too() =>
        new ClusterChecks([Healthy(1)], s_now, new ExpirySchedule(s_now.AddDays(2), WarningTime: s_now.AddDays(-12))).Run()
            .SelectMany(check => check.Findings).Single().Problem
            .ShouldBe("The certificate of this client expires on 2030-01-03.");

    private static IReadOnlyList<Check> Run(ExaminedMember second) => new ClusterChecks([Healthy(1), second], s_now, null).Run();

    private static Action<StatusResponse> Report(string kind) =>
        status => status.Problems.Add(new StatusProblem { Member = 2, Kind = kind });

    private static ExaminedMember Healthy(ulong id) => new($"n{id}", $"n{id}:1")
    {
        EarlierCommitIndex = 10_000,
        Status = new()
        {
            Header = new() { MemberId = id }, Leader = 1, ProductVersion = "1.0.0", RaftAppliedIndex = 10_000, DataDirectory = "data",
            Examination = new() { Flushes = 100, FlushMedianMs = 50, FlushP99Ms = 250, DiskFreeBytes = 512 << 20, MaxOpenFiles = 1024 },
        },
    };
}
