using ActorQuorum.Commands;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Duties.Journals;

/// <summary>Adds what the state machine cannot know to the commands of journals: the cluster, the time, and a purge's progress.</summary>
internal sealed class JournalStamps(DutyContext context) : IDuty
{
    private readonly Dictionary<MemberId, long> _purgedRevisions = [];

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, SummaryReply { Summary.PurgedRevision: > 0 and var revision })) return;
        _purgedRevisions[from] = Math.Max(_purgedRevisions.GetValueOrDefault(from), revision);
    }

    public ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command)
    {
        if (AppendBatch.NeedsStamp(command.Span)) return AppendBatch.Stamp(command, context.Node.View.ClusterId, context.Clock.GetUtcNow());
        if (command.Span is not [_, (byte)CommandKind.PurgeJournal, ..] || !Command.TryDecode(command, out _, out var request))
            return command;
        return JournalPurge.Read(request) is { Revision: > 0 } purge ? JournalPurge.AddReport(command, AskMembers(purge)) : command;
    }

    /// <summary>Returns the members that have not finished. Their answers count when the client asks again.</summary>
    private List<string> AskMembers(JournalPurge purge)
    {
        var node = context.Node;
        _purgedRevisions[node.Self] = node.View.PurgedRevision;
        var unfinished = context.MemberIds.Where(member => _purgedRevisions.GetValueOrDefault(member) < purge.Revision).ToList();
        foreach (var member in unfinished.Where(member => member != node.Self && node.Peers.GetConnectionStatus(member).IsConnected))
            node.Peers.Send(member, new SummaryRequest(0));
        return unfinished.ConvertAll(node.NameOf);
    }
}
