using ActorQuorum.Remoting.Messages;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>Merges the members' election histories. Only the winner of an election knows its cause.</summary>
internal static class ElectionTimeline
{
    private const int MaxElections = 20;

    /// <summary>Returns one entry for each term, the newest first.</summary>
    public static IEnumerable<ElectionOverview> Merge(IEnumerable<ObservedMember> members, Func<MemberId, string> getName) =>
        members.SelectMany(member => member.Summary?.Elections.Select(record => (member.Info.Id, Record: record)) ?? [])
            .GroupBy(entry => entry.Record.Term)
            .OrderByDescending(term => term.Key)
            .Take(MaxElections)
            .Select(term =>
            {
                // Prefer the most complete record. Among those, the oldest is closest to the actual time of the election.
                var (from, record) = term.OrderByDescending(entry => !entry.Record.Leader.IsNone)
                    .ThenByDescending(entry => entry.Record.Cause != ElectionCause.Unknown)
                    .ThenByDescending(entry => entry.Record.Age).First();
                return new ElectionOverview
                {
                    Term = record.Term,
                    Leader = record.Leader.IsNone ? "" : getName(record.Leader),
                    Cause = record.Leader.IsNone ? $"{getName(from)} did not get a majority" : DescribeCause(record, getName),
                    AgeMs = (long)record.Age.TotalMilliseconds,
                };
            });

    private static string DescribeCause(ElectionRecord record, Func<MemberId, string> getName) => record.Cause switch
    {
        ElectionCause.HandedOver => $"{getName(record.Previous)} handed over",
        ElectionCause.NoLeader => "there was no leader before",
        ElectionCause.LeaderSilent when record.Previous == record.Leader => "it had lost its majority",
        ElectionCause.LeaderSilent =>
            FormattableString.Invariant($"{getName(record.Previous)} was silent for {record.Silence.TotalSeconds:0.0} s"),
        _ => "",
    };
}
