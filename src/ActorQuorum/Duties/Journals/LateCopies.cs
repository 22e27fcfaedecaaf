using ActorQuorum.Commands;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.Duties.Journals;

/// <summary>
/// Keeps the repeats of a journal's writes out of the log. A repeat changes no key, but its entry would bring an erased id's bytes back
/// into the files. The router answers a held write with its earlier result.
/// </summary>
internal sealed class LateCopies(DutyContext context) : IDuty
{
    private static readonly Hold s_wait = new(QuorumError.NoLeader, Reason: null, CanWait: true);

    public Hold? Admit(Request request)
    {
        if (request.Kind != RequestKind.Command || !context.IsLeading || !IsOfJournal(request.Payload)) return null;

        // A new leader may not have applied the first copy yet.
        return context.IsCaughtUp && context.Node.Store.Retries.FindEarlierResult(request.Outgoing) is null ? null : s_wait;
    }

    /// <summary>Snapshots are written in transactions.</summary>
    private static bool IsOfJournal(ReadOnlyMemory<byte> command) => Command.IsTxn(command)
        ? command.Span.IndexOf(Horizon.JournalRoot) >= 0
        : command.Span is [_, var kind, ..] && Command.IsForJournal((CommandKind)kind);
}
