using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Voting;
using ActorQuorum.Core.Voting.Members;
using ActorQuorum.Remoting.Messages;

namespace ActorQuorum.Tests.Remoting;

/// <summary>Formats messages with all their contents for comparison, because records compare memory and arrays by reference.</summary>
internal static class MessageText
{
    public static string Format(PeerMessage message) => message switch
    {
        Consensus { Message: AppendEntries m } =>
            $"{m with { Entries = [] }} "
            + string.Join(' ', m.Entries.Select(e => $"{e.Index} {e.Term} {e.Kind} {Convert.ToHexString(e.Payload.Span)}")),
        Consensus { Message: Introduction m } => $"{m with { View = [] }} {string.Join(' ', m.View)}",
        Consensus { Message: HeartbeatReply { Candidacy: { } c } m } =>
            $"{m with { Candidacy = null }} {c.Priority} {c.IsFit} {string.Join(' ', c.Reaches)}",
        Forward m => $"{m with { Payload = default }} {Convert.ToHexString(m.Payload.Span)}",
        ForwardReply { Result: { } r } m =>
            $"{m with { Result = r with { Payload = default } }} {r.Error is null} {m.Detail is null} "
            + $"{Convert.ToHexString(r.Payload.Span)}",
        ForwardReply m => $"{m} {m.Detail is null}",
        RequestBatch m => string.Join('\n', [.. m.Forwards.Select(Format), "", .. m.Replies.Select(Format)]),
        SnapshotChunk m => $"{m with { Bytes = default }} {Convert.ToHexString(m.Bytes.Span)}",
        SnapshotProgress m => $"{m} {m.Detail is null}",
        ValueRequest m =>
            $"{m.Number} asks {string.Join(' ', m.Values.Select(v => $"{Convert.ToHexString(v.Key.Span)}/{v.Revision}/{v.Offset}"))}",
        ValueReply m => $"{m.Number} has {string.Join(' ', m.Pieces.Select(p => $"{Convert.ToHexString(p.Bytes.Span)}/{p.IsCompacted}"))}",
        ProcessorsReply m => $"{m with { Names = [] }} {string.Join(' ', m.Names)}",
        SummaryReply(var number, var s) =>
            $"{number} {s with { WriteDurations = [], FlushDurations = [], Elections = [], Problems = [] }} "
            + $"{string.Join(' ', s.Problems.Select(each => (each.Kind, each, each.IsWarning)))} {string.Join(' ', s.WriteDurations)} "
            + $"{string.Join(' ', s.FlushDurations)} {string.Join(' ', s.Elections)}",
        Ballot(var voting) => Format(voting),
        _ => message.ToString(),
    };

    private static string Format(VotingMessage message) => message switch
    {
        RosterUpdate m =>
            $"{m with { Roster = Roster.Empty }} {m.Roster.Stamp} "
            + $"{string.Join(' ', m.Roster.Members.Select(e => $"{Format(e.Member)} {e.Since}"))} "
            + string.Join(' ', m.Roster.Before),
        ContactList m => $"{m with { Contacts = [] }} {string.Join(' ', m.Contacts.Select(Format))}",
        Refusal m => $"{m with { Holder = null }} {(m.Holder is { } holder ? Format(holder) : "nobody")}",
        var other => other.ToString(),
    };

    private static string Format(VotingMember m) => $"{m.Id} {m.Name} {m.Host} {m.Port} {m.BirthMs}";
}
