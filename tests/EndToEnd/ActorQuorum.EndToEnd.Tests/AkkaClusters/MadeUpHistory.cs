using ActorQuorum.Chaos.Checks;
using ActorQuorum.Chaos.Histories;
using Akka.Cluster;

namespace ActorQuorum.EndToEnd.Tests.AkkaClusters;

/// <summary>Builds small histories. Each process is named by one letter, so "abc" lists three members.</summary>
internal static class MadeUpHistory
{
    public static History Create(params IEnumerable<Entry> entries)
    {
        var history = new History();
        foreach (var entry in entries) history.Add(entry);
        return history;
    }

    public static IReadOnlyList<string> Check(params IEnumerable<Entry> entries) => new RunReport([Create(entries)]).Violations;

    public static View Sees(double time, char process, string members, MemberStatus status = MemberStatus.Up) =>
        new($"{process}", status, members.ToDictionary(member => $"{member}", member => member == process ? status : MemberStatus.Up), 0)
        {
            Time = time,
            Process = $"{process}",
        };

    public static Work Works(char process, double start, double end, long token = 0) =>
        new("job", $"{process}", token, start) { Time = end, Process = $"{process}" };

    public static Pause Pauses(char process, double start, double end) => new(start) { Time = end, Process = $"{process}" };
}
