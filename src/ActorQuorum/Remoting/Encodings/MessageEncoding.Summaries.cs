using System.Collections.Immutable;
using ActorQuorum.Platform.Metrics;
using ActorQuorum.Remoting.Messages;
using Google.Protobuf.Collections;

namespace ActorQuorum.Remoting.Encodings;

// Converts the status summary that members report to each other (PeerSummary) to and from its protobuf form. A field whose name ends in
// AndOne holds its value plus one, so that zero means unknown. Trouble is a storage fault of the member, and the wire format calls corrupt
// and repaired values "damaged" and "healed". The last argument of ToEnum is the highest valid value.
internal static partial class MessageEncoding
{
    /// <summary>Longer durations are clamped to this value when they are sent.</summary>
    private static readonly TimeSpan s_timeLimit = TimeSpan.FromDays(36500);

    private static Wire.SummaryReply ToWire(SummaryReply reply)
    {
        var summary = reply.Summary;
        return new()
        {
            Number = (ulong)reply.Number,
            Version = summary.Version,
            Role = (Wire.MemberRole)summary.Role,
            Term = (ulong)summary.Term,
            Leader = summary.Leader.Value,
            CanVote = summary.CanVote,
            Trouble = (uint)summary.HealthIssue,
            CommitIndex = (ulong)summary.CommitIndex,
            AppliedIndex = (ulong)summary.AppliedIndex,
            UptimeMs = Milliseconds(summary.Uptime),
            FreeBytesAndOne = summary.FreeBytes is { } free ? Math.Min((ulong)free, NumberLimit - 2) + 1 : 0,
            StateSizeBytes = (ulong)summary.StateSizeBytes,

            // "No quota" is long.MaxValue, which exceeds the wire format's limit.
            StateQuotaBytes = Math.Min((ulong)summary.StateQuotaBytes, NumberLimit - 1),
            ValueBytes = (ulong)summary.ValueBytes,
            DiskQuotaBytes = Math.Min((ulong)summary.DiskQuotaBytes, NumberLimit - 1),
            DamagedValues = (ulong)summary.CorruptValues,
            HealedValues = (ulong)summary.RepairedValues,
            PurgedRevision = (ulong)summary.PurgedRevision,
            Revision = (ulong)summary.Revision,
            Requests = (ulong)summary.Requests,
            WriteDurations = { summary.WriteDurations.Select(count => (ulong)count) },
            FlushDurations = { summary.FlushDurations.Select(count => (ulong)count) },
            Elections = { summary.Elections.Select(ToWire) },
            Problems = { summary.Problems.Take(PeerSummary.MaxProblems).Select(ToWire) },
        };
    }

    private static Wire.Problem ToWire(MemberProblem problem) => new()
    {
        Kind = problem.Kind, Description = Truncate(problem.Description), Remedy = Truncate(problem.Remedy), IsWarning = problem.IsWarning,
    };

    private static MemberProblem FromWire(Wire.Problem m) =>
        new(MemberId.None, Truncate(m.Kind), Truncate(m.Description), Truncate(m.Remedy)) { IsWarning = m.IsWarning };

    private static string Truncate(string text) =>
        text.Length <= PeerSummary.MaxProblemLength ? text : text[..(PeerSummary.MaxProblemLength - 1)] + "…";

    private static Wire.Election ToWire(ElectionRecord election) => new()
    {
        Term = (ulong)election.Term,
        Leader = election.Leader.Value,
        AgeMs = Milliseconds(election.Age),
        Cause = (Wire.ElectionCause)election.Cause,
        Previous = election.Previous.Value,
        SilenceMs = Milliseconds(election.Silence),
    };

    private static SummaryReply FromWire(Wire.SummaryReply m)
    {
        if (m.Version.Length > PeerSummary.MaxVersionLength)
            throw new MalformedMessageException(
                $"a version has {m.Version.Length} characters, but the limit is {PeerSummary.MaxVersionLength}");
        if (m.Elections.Count > PeerSummary.MaxElections)
            throw new MalformedMessageException(
                $"a summary has {m.Elections.Count} elections, but the limit is {PeerSummary.MaxElections}");
        return new(Number(m.Number), new()
        {
            Version = m.Version,
            Role = ToEnum((int)m.Role, Role.Leader),
            Term = Number(m.Term),
            Leader = new(m.Leader),
            CanVote = m.CanVote,
            HealthIssue = ToHealthIssue(m.Trouble),
            CommitIndex = Number(m.CommitIndex),
            AppliedIndex = Number(m.AppliedIndex),
            Uptime = Duration(m.UptimeMs),
            FreeBytes = m.FreeBytesAndOne == 0 ? null : Number(m.FreeBytesAndOne) - 1,
            StateSizeBytes = Number(m.StateSizeBytes),
            StateQuotaBytes = Number(m.StateQuotaBytes),
            ValueBytes = Number(m.ValueBytes),
            DiskQuotaBytes = Number(m.DiskQuotaBytes),
            CorruptValues = Number(m.DamagedValues),
            RepairedValues = Number(m.HealedValues),
            PurgedRevision = Number(m.PurgedRevision),
            Revision = Number(m.Revision),
            Requests = Number(m.Requests),
            WriteDurations = Durations(m.WriteDurations),
            FlushDurations = Durations(m.FlushDurations),
            Elections = [.. m.Elections.Select(FromWire)],
            Problems = [.. m.Problems.Take(PeerSummary.MaxProblems).Select(FromWire)],
        });
    }

    private static ElectionRecord FromWire(Wire.Election m) => new(
        Number(m.Term), new(m.Leader), Duration(m.AgeMs), ToEnum((int)m.Cause, ElectionCause.HandedOver),
        new(m.Previous), Duration(m.SilenceMs));

    private static ImmutableArray<long> Durations(RepeatedField<ulong> counts) => counts.Count == DurationBuckets.Seconds.Length + 1
        ? [.. counts.Select(Number)]
        : throw new MalformedMessageException(
            $"a summary has {counts.Count} duration buckets instead of {DurationBuckets.Seconds.Length + 1}");

    private static ulong Milliseconds(TimeSpan time) => (ulong)Math.Clamp(time.TotalMilliseconds, 0, s_timeLimit.TotalMilliseconds);

    private static TimeSpan Duration(ulong milliseconds) => milliseconds <= s_timeLimit.TotalMilliseconds
        ? TimeSpan.FromMilliseconds((long)milliseconds)
        : throw new MalformedMessageException($"a time of {milliseconds} ms exceeds {s_timeLimit}");
}
