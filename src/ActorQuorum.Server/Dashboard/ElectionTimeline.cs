using ActorQuorum.Actors.Surveys;
using ActorQuorum.Server.Dashboard.Wire;

namespace ActorQuorum.Server.Dashboard;

/// <summary>Merges the members' election histories. Only the winner of an election knows its cause.</summary>
internal static class ElectionTimeline
{
    private const int MostElections = 20;

    /// <summary>Returns one entry for each term, the newest first.</summary>
    public static IEnumerable<ElectionOverview> Of(IEnumerable<ObservedMember> members, Func<MemberId, string> nameOf) =>
        members.SelectMany(member => member.Summary?.Elections.Select(record => (member.Info.Id, Record: record)) ?? [])
            .GroupBy(known => known.Record.Term)
            .OrderByDescending(term => term.Key)
            .Take(MostElections)
            .Select(term =>
            {
                // Prefer the most complete record, then the oldest, because a member that started later learned of the leader late.
                var (from, record) = term.OrderByDescending(known => !known.Record.Leader.IsNone)
                    .ThenByDescending(known => known.Record.Cause != ElectionCause.Unknown)
                    .ThenByDescending(known => known.Record.Age).First();
                return new ElectionOverview
                {
                    Term = record.Term,
                    Leader = record.Leader.IsNone ? "" : nameOf(record.Leader),
                    Cause = record.Leader.IsNone ? $"{nameOf(from)} did not get a majority" : CauseOf(record, nameOf),
                    AgeMs = (long)record.Age.TotalMilliseconds,
                };
            });

    private static string CauseOf(ElectionRecord record, Func<MemberId, string> nameOf) => record.Cause switch
    {
        ElectionCause.HandedOver => $"{nameOf(record.Previous)} handed over",
        ElectionCause.NoLeader => "there was no leader before",
        ElectionCause.LeaderSilent when record.Previous == record.Leader => "it had lost its majority",
        ElectionCause.LeaderSilent =>
            FormattableString.Invariant($"{nameOf(record.Previous)} was silent for {record.Silence.TotalSeconds:0.0} s"),
        _ => "",
    };
}
