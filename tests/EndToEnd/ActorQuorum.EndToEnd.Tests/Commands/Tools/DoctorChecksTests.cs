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
        ["a cut link"] = ("connections", status => status.Examination.Disconnected.Add("n1")),
        ["another version"] = ("versions", status => status.ProductVersion = "9.9.9"),
        ["another cluster"] = ("members", status => status.Header.ClusterId++),
        ["slow flushes"] = ("disk latency", status => status.Examination.FlushMedianMs = 51),
        ["some slow flushes"] = ("disk latency", status => status.Examination.FlushP99Ms = 251),
        ["one slow flush"] = (null, status => (status.Examination.Flushes, status.Examination.FlushP99Ms) = (10, 900)),
        ["little room"] = ("disk room", status => status.Examination.DiskFreeBytes = 511 << 20),
        ["few descriptors"] = ("descriptors", status => status.Examination.MaxOpenFiles = 1023),
        ["a full heap"] = ("memory", status => status.Problems.Add(new StatusProblem { Member = 2, Kind = "memory-nearly-full" })),
        ["a valid certificate"] = (null, status => AddCertificate(status, s_now.AddDays(14))),
        ["an expiring certificate"] = ("certificates", status => AddCertificate(status, s_now.AddDays(13))),
        ["an unreadable certificate"] = ("certificates", status => AddCertificate(status, DateTimeOffset.UnixEpoch)),
        ["an alarm"] = ("alarms", status => status.Errors.Add("memberID:2 alarm:NOSPACE ")),
        ["a full journal"] = ("alarms", status => status.Problems.Add(new StatusProblem { Member = 2, Kind = "journal-full" })),
        ["no backup"] = ("backups", status => status.Problems.Add(new StatusProblem { Member = 2, Kind = "backup-overdue" })),
        ["a small lag"] = (null, status => status.RaftAppliedIndex = 5000),
        ["a large lag"] = ("lag", status => status.RaftAppliedIndex = 4999),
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
        Run(second).Where(check => check.Result != "ok").Select(check => check.Name).SingleOrDefault().ShouldBe(expected);
    }

    [Theory]
    [InlineData(1100, 10, "failed")]
    [InlineData(-1100, 10, "failed")]
    [InlineData(900, 10, "ok")]
    [InlineData(3000, 2500, "ok")]
    public void Clocks_differ_only_beyond_the_round_trip(int offsetMs, int errorMs, string result) =>
        Run(Healthy(2) with { ClockOffset = TimeSpan.FromMilliseconds(offsetMs), ClockError = TimeSpan.FromMilliseconds(errorMs) })
            .Single(check => check.Name == "clocks").Result.ShouldBe(result);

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
    public void An_older_member_is_listed_as_not_checked()
    {
        var older = Healthy(2);
        (older.Status!.Examination, older.Status.ProductVersion) = (null, "0.6.0");
        Run(older).Single(check => check.Name == "clocks").Unchecked.ShouldBe(["n2 (0.6.0)"]);
    }

    [Fact]
    public void The_certificate_of_the_command_is_checked_too() =>
        new ClusterChecks([Healthy(1)], s_now, ExpirySchedule.At(s_now.AddDays(2))).Run().SelectMany(check => check.Findings).Single()
            .Problem
            .ShouldBe("The certificate of this client expires on 2030-01-03.");

    private static IReadOnlyList<Check> Run(ExaminedMember second) => new ClusterChecks([Healthy(1), second], s_now, null).Run();

    private static void AddCertificate(StatusResponse status, DateTimeOffset end) =>
        status.Examination.Certificates.Add(new CertificateExpiry { Setting = "file", ExpiresMs = end.ToUnixTimeMilliseconds() });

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
