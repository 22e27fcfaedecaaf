using ActorQuorum.Commands;
using ActorQuorum.Duties.Alarms;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.Duties.Journals;

/// <summary>Adds what the state machine cannot know to the commands of journals: the cluster, the time, and a purge's progress.</summary>
internal sealed class JournalStamps(DutyContext context, PersistenceQuota quota) : IDuty
{
    /// <summary>A purge rewrites the files of all users. So users other than root can begin one only this often.</summary>
    private static readonly TimeSpan s_purgePause = TimeSpan.FromMinutes(5);

    /// <summary>A waiting purge can be stamped again after each reply, so unlimited requests would multiply.</summary>
    private static readonly TimeSpan s_askPause = TimeSpan.FromMilliseconds(10);

    private readonly Dictionary<MemberId, long> _purgedRevisions = [];
    private TimeSpan _nextAsk;

    /// <summary>The last purge of such a user, with the revision that the store had then.</summary>
    private (TimeSpan BegunAt, long Revision)? _userPurge;

    /// <summary>All purges that have waited for the pause pass together, because they are older than the first one's admission.</summary>
    public Hold? Admit(Request request)
    {
        if (request.Payload.Span is not [_, (byte)CommandKind.PurgeJournal, ..] || !context.IsLeading) return null;
        if (!Command.TryDecode(request.Payload, out _, out var body, out var caller)) return null;
        var view = context.State.View;
        if (JournalPurge.Read(body) is not { Revision: > 0 } purge || purge.Revision <= _userPurge?.Revision) return null;
        if (AccessRules.CheckRoot(view.Auth, caller) is null) return null;
        if (context.Now < _userPurge?.BegunAt + s_purgePause)
            return new(QuorumError.Overloaded, $"only root can start more than one purge in {s_purgePause.TotalMinutes} minutes", false);
        if (AccessRules.CheckKeys(view.Auth, caller, KeyAccess.Write, purge.Keys.All) is null) _userPurge = (context.Now, view.Revision);
        return null;
    }

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, SummaryReply { Summary.PurgedRevision: > 0 and var revision })) return;
        _purgedRevisions[from] = Math.Max(_purgedRevisions.GetValueOrDefault(from), revision);
    }

    public ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command)
    {
        if (AppendBatch.NeedsStamp(command.Span))
            return quota.Stamp(AppendBatch.Stamp(command, context.Node.View.ClusterId, context.Clock.GetUtcNow()));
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
        if (context.Now < _nextAsk) return unfinished.ConvertAll(node.NameOf);
        _nextAsk = context.Now + s_askPause;
        foreach (var member in unfinished.Where(member => member != node.Self && node.Peers.GetConnectionStatus(member).IsConnected))
            node.Peers.Send(member, new SummaryRequest(0));
        return unfinished.ConvertAll(node.NameOf);
    }
}
