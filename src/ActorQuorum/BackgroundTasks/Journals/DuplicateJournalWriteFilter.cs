using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;

namespace ActorQuorum.BackgroundTasks.Journals;

/// <summary>
/// Keeps retries of already applied Akka.Persistence journal writes out of the leader's log. Such a duplicate
/// would change no key, but its log entry contains the events. If they have been purged (erased from all files) in the meantime, the entry
/// would put them back on disk. The duplicate is therefore held here, and the request router responds with the original write's result.
/// </summary>
internal sealed class DuplicateJournalWriteFilter(BackgroundTaskContext context, WriteDeduplicator deduplicator) : IAdmissionCheck
{
    private static readonly Hold s_wait = new(QuorumError.NoLeader, Reason: null, CanWait: true);

    public Hold? Admit(Request request)
    {
        if (request.Kind != RequestKind.Command || !context.IsLeading || !IsJournalWrite(request.Payload)) return null;

        // A new leader holds all journal writes until it has caught up, because it may not have applied the original yet.
        return context.IsCaughtUp && deduplicator.FindEarlierResult(request.Outgoing) is null ? null : s_wait;
    }

    /// <summary>Whether a command writes to a journal. Akka.Persistence snapshots are written in transactions.</summary>
    private static bool IsJournalWrite(ReadOnlyMemory<byte> command) => Command.IsTxn(command)
        ? command.Span.IndexOf(PersistenceKeys.JournalRoot) >= 0
        : command.Span is [_, var kind, ..] && Command.IsForJournal((CommandKind)kind);
}
