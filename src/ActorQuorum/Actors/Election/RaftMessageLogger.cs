using ActorQuorum.Core.Raft.Messages;
using Microsoft.Extensions.Logging;

namespace ActorQuorum.Actors.Election;

/// <summary>
/// Logs the Raft messages that the <see cref="ElectionActor"/> sends and receives, at debug level (<c>-d</c>). Received heartbeats and
/// their replies are logged at trace level.
/// </summary>
internal sealed class RaftMessageLogger(ILogger logger, string self, Func<MemberId, string> nameOf)
{
    public void Received(RaftMessage message)
    {
        if (!logger.IsEnabled(LogLevel.Debug)) return;
        var from = nameOf(message.From);
        switch (message)
        {
            case Heartbeat heartbeat:
                logger.LogTrace(
                    "{Node} resets its election deadline: heartbeat {Round} of {From} term {Term}",
                    self, heartbeat.Round, from, message.Term);
                break;
            case HeartbeatReply:
                logger.LogTrace("{Node} heard {From} term {Term}", self, from, message.Term);
                break;
            default:
                logger.LogDebug("{Node} ← {From} {Message}", self, from, Text(message));
                break;
        }
    }

    public void Sent(Effects effects)
    {
        if (!logger.IsEnabled(LogLevel.Debug)) return;
        foreach (var message in effects.Messages) Sent(message, "");
        if (effects.Persist is not { } persist) return;
        foreach (var message in persist.OnceDurable) Sent(message, ", once durable");
    }

    private void Sent(RaftMessage message, string when)
    {
        if (message is not Heartbeat and not HeartbeatReply)
            logger.LogDebug("{Node} → {To} {Message}{When}", self, nameOf(message.To), Text(message), when);
    }

    private static string Text(RaftMessage message) => message switch
    {
        RequestVote m =>
            $"{(m.IsPreVote ? "pre-vote" : "vote")} requested, term {m.Term}, log ends at {m.LastLogIndex} of term {m.LastLogTerm}",
        RequestVoteReply m => $"{(m.IsPreVote ? "pre-vote" : "vote")} {(m.IsGranted ? "granted" : "rejected")}, term {m.Term}",
        AppendEntries { Entries.IsEmpty: true } m =>
            $"append nothing after {m.PreviousIndex} of term {m.PreviousTerm}, "
            + $"commit {m.CommitIndex}, term {m.Term}; resets the deadline",
        AppendEntries m =>
            $"append {m.PreviousIndex + 1}..{m.PreviousIndex + m.Entries.Length} after term {m.PreviousTerm}, "
            + $"commit {m.CommitIndex}, term {m.Term}; resets the deadline",
        AppendEntriesReply { IsSuccess: true } m => $"holds up to {m.MatchIndex}, term {m.Term}",
        AppendEntriesReply m => $"rejects after {m.MatchIndex}, may match at {m.HintIndex} of term {m.HintTerm}, term {m.Term}",
        TimeoutNow m => $"campaign now, term {m.Term}",
        Introduction m => $"introduction, {m.Phase}, incarnation {m.Incarnation:x}",
        _ => message.GetType().Name,
    };
}
