using ActorQuorum.Core.Raft;
using ActorQuorum.Etcd;
using ActorQuorum.Replicas;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Server.Dashboard;

/// <summary>Describes the health of a cluster in plain language, with a remedy for each problem.</summary>
internal sealed class HealthReport
{
    /// <summary>How long a missing leader is reported as a normal election. Elections finish sooner, even on a busy machine.</summary>
    private static readonly TimeSpan s_electionGracePeriod = TimeSpan.FromSeconds(5);

    /// <summary>How long an outage lasts before recovery is mentioned. Recovery can lose data, and a reboot takes less time.</summary>
    private static readonly TimeSpan s_recoveryDelay = TimeSpan.FromMinutes(15);

    private readonly IReadOnlyList<ObservedMember> _members;
    private readonly Func<MemberId, string> _getName;
    private readonly List<Notice> _notices = [];

    /// <summary><paramref name="leaderless"/> is how long this node has been without a leader, or null if it has one.</summary>
    public HealthReport(
        IReadOnlyList<ObservedMember> members, NodeStatus status, TimeSpan? leaderless, AlarmSet alarms, Func<MemberId, string> getName)
    {
        (_members, _getName) = (members, getName);
        if (members.All(member => member.Info.Id != status.Self.Id))
        {
            (Health, Headline, Explanation) =
                (Health.Bad, "This node was removed from the cluster", "Stop it, or add it again. Use another node's page.");
            return;
        }

        foreach (var alarm in alarms.Activated) Add(alarm, isActivatedByClient: true);
        foreach (var alarm in alarms.Raised) Add(alarm, isActivatedByClient: false);
        CheckMembers(status.FeatureLevel);
        CheckReleases(status.FeatureLevel);
        CheckProblems(alarms);
        (Health, Headline, Explanation) = leaderless is { } time ? WithoutLeader(time) : WhileStarting(status) ?? WithLeader();
        _notices.Sort((one, other) => other.Severity.CompareTo(one.Severity));
    }

    public Health Health { get; }

    public string Headline { get; }

    /// <summary>The consequences for clients, and the number of members that can still fail.</summary>
    public string Explanation { get; }

    /// <summary>The problems, the most important first.</summary>
    public IReadOnlyList<Notice> Notices => _notices;

    private int Voters => _members.Count(member => !member.Info.IsLearner);

    private int QuorumSize => (Voters / 2) + 1;

    private int ReadyVoters => _members.Count(member => member.IsReadyVoter);

    private (Health, string, string)? WhileStarting(NodeStatus status)
    {
        if (_members.Any(member => member.Info.Id == status.Leader && member.IsStarting))
            return (Health.Impaired, "Starting", "The cluster accepts writes when its leader has replayed its log.");
        return _members.Any(member => member.Info.Id == status.Self.Id && member.IsStarting)
            ? (Health.Impaired, "Starting", "This node serves clients when it has caught up. Use another member until then.")
            : null;
    }

    private (Health, string, string) WithLeader()
    {
        var worst = _notices.Count == 0 ? Health.Good : _notices.Max(notice => notice.Severity);
        var headline = worst switch
        {
            Health.Good => "Healthy",
            Health.Impaired => "Working, but needs attention",
            _ => "Client requests are being refused",
        };
        var spare = ReadyVoters - QuorumSize;
        return (worst, headline, spare switch
        {
            > 1 => $"The cluster keeps working if {spare} more members fail.",
            1 => "The cluster keeps working if one more member fails.",
            _ when Voters == 1 => "The cluster has one voting member, so it cannot survive a failure. Add two more members.",
            _ when Voters == 2 => "The cluster has two voting members and needs both. Add a third one to survive a failure.",
            _ => "If one more member fails, the cluster stops serving clients.",
        });
    }

    private (Health, string, string) WithoutLeader(TimeSpan time)
    {
        if (_members.All(member => member.Summary is not { CanVote: true }))
        {
            return _members.Any(member => member.Summary is null)
                ? (Health.Bad, "Waiting for all members", "The first start of a cluster needs every member. Later ones need a majority.")
                : (Health.Impaired, "Starting", "The members are bootstrapping the cluster.");
        }

        if (ReadyVoters < QuorumSize)
        {
            if (time >= s_recoveryDelay)
                Add(
                    Health.Good, "Are the missing members lost for good, with their disks?",
                    "Only then, turn a surviving node into a new cluster. This can lose acknowledged writes, "
                    + "so read docs/operate/recovery.md#the-majority-is-lost first.");
            return (Health.Bad, "No quorum",
                $"{ReadyVoters} of {Voters} voting members can be reached from here, and {QuorumSize} are needed. Clients cannot write. "
                + "The cluster continues by itself when enough members are back.");
        }

        return time < s_electionGracePeriod
            ? (Health.Impaired, "Electing a leader", "Requests wait until there is one. This takes about a second.")
            : (Health.Bad, "No leader",
                $"A majority is connected, but has not elected a leader for {time.TotalSeconds:0} s. Check the members' logs.");
    }

    private void CheckMembers(int level)
    {
        foreach (var member in _members)
        {
            var (name, peer) = (_getName(member.Info.Id), member.Info.PeerAddress);
            if (member.SupportedLevel < level)
                Add(
                    Health.Impaired, $"{name} runs a release that is too old for this cluster.",
                    $"Upgrade it. It supports feature level {member.SupportedLevel}, and the cluster is at level {level}.");
            else if (member.Summary is { Trouble: not MemberTrouble.None and var trouble })
                Add(Health.Impaired, trouble.Describe(name), trouble.Advise());
            else if (member.Summary is { CanVote: false } && !member.Info.IsLearner)
                Add(
                    Health.Impaired, $"{name} has a new data directory and cannot vote yet.",
                    "Wait until a majority of the others has accepted it.");
            else if (member.Role == "silent")
                Add(
                    Health.Impaired, $"{name} is connected, but is not responding.",
                    "It may be overloaded or running a different version. Check its log.");
            else if (member.Summary is null)
                Add(Health.Impaired, $"{name} cannot be reached.", $"Start it, or check the network between this node and {peer}.");
        }
    }

    private void CheckReleases(int level)
    {
        string[] versions = [.. _members.Select(member => member.Summary?.Version).OfType<string>().Distinct()];
        if (versions.Length > 1)
            Add(Health.Good, $"The members are running different versions: {string.Join(", ", versions)}.", "Finish the upgrade.");
        if (!_members.Any(member => member.SupportedLevel > level)) return;
        var awaited = string.Join(", ", _members.Where(member => !(member.SupportedLevel > level)).Select(each => _getName(each.Info.Id)));
        if (awaited.Length > 0)
            Add(
                Health.Good, $"The cluster is still at feature level {level}.",
                $"The level rises once a newer release runs on {awaited}. After that, no member can go back.");
    }

    private void CheckProblems(AlarmSet alarms)
    {
        foreach (var member in _members)
        {
            if (member.Summary is not { } summary) continue;
            var name = _getName(member.Info.Id);
            foreach (var problem in summary.Problems)
            {
                // The notice of the alarm already names the cause.
                if (!problem.Is(ProblemKind.NoSpace)) Add(Health.Impaired, problem.Description, problem.Remedy);
                else if (!alarms.HasNoSpace) Add(Health.Bad, problem.Description, problem.Remedy);
            }

            // Damage that remains is one of the problems, so this notice does not change the cluster's health.
            if (summary.DamagedValues > 0)
                Add(
                    Health.Good, $"{name} has found damaged values on its disk, and has healed {summary.HealedValues} since it started.",
                    "Check its disk.");
        }
    }

    private string AdviseOnSpace(MemberId id) => _members.FirstOrDefault(member => member.Info.Id == id)?.Summary switch
    {
        { } summary when summary.StateSizeBytes >= summary.StateQuotaBytes =>
            "Its memory quota is full: delete keys, or raise storage.quota.",
        { DiskQuotaBytes: > 0 } summary when summary.StoreBytes >= summary.DiskQuotaBytes =>
            "Its disk quota is full: delete keys, or raise storage.disk-quota.",
        _ => "Free space on its disk, or delete keys and compact.",
    };

    private void Add(ActiveAlarm alarm, bool isActivatedByClient)
    {
        var name = alarm.MemberId == 0 ? "" : _getName(new(alarm.MemberId));
        if (isActivatedByClient)
            Add(
                Health.Bad, $"A client has activated the alarm {alarm.Type.ToString().ToUpperInvariant()}. Writes are refused.",
                "Find out why. Then clear it with: etcdctl alarm disarm");
        else if (alarm.Type == AlarmType.Nospace)
            Add(
                Health.Bad, $"{name} has no space left. Writes are refused.",
                $"{AdviseOnSpace(new(alarm.MemberId))} Writes then resume automatically.");
        else if (name.Length > 0)
            Add(
                Health.Impaired, $"The data on {name} differs from the majority's.",
                $"{name} will replace its data automatically. Check its memory and its disk.");
        else
            Add(
                Health.Bad, "The members have different data, and no majority agrees. Reads and writes are refused.",
                "Save a backup from each member, and restore the best one (docs/operate/recovery.md).");
    }

    private void Add(Health severity, string problem, string remedy) =>
        _notices.Add(new() { Severity = severity, Problem = problem, Remedy = remedy });
}
