using ActorQuorum.BackgroundTasks.Alarms;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Remoting;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Replicas;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Auth;

namespace ActorQuorum.BackgroundTasks.Journals;

/// <summary>
/// The background task that completes Akka.Persistence journal commands on the leader before they enter the log, with data that the
/// deterministic state machine cannot obtain itself. Appends get the cluster ID and the time. A purge (which erases deleted events from
/// every member's files) gets the list of members that have not finished it, and is also rate-limited here.
/// </summary>
internal sealed class JournalCommandStamper(
    BackgroundTaskContext context, IPeers peers, PersistenceQuota quota) : IBackgroundTask, IAdmissionCheck
{
    /// <summary>
    /// The minimum interval between purges started by users other than root, because a purge rewrites the files of all users.
    /// </summary>
    private static readonly TimeSpan s_minPurgeInterval = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The minimum interval between polls for the members' progress. Each reply can cause a waiting purge command to be stamped again,
    /// which polls again, so without a limit the polls would multiply.
    /// </summary>
    private readonly Throttle _pollThrottle = new(TimeSpan.FromMilliseconds(10));

    private readonly Dictionary<MemberId, long> _purgedRevisions = [];

    /// <summary>When a user other than root last started a purge, and the store's revision at that time.</summary>
    private (TimeSpan BegunAt, long Revision)? _lastUserPurge;

    /// <summary>
    /// Rate-limits purges by users other than root. Returns null to admit the request. A purge is always admitted if the last admitted one
    /// already covers its revision, because it causes no further work.
    /// </summary>
    public Hold? Admit(Request request)
    {
        // The second byte of an encoded command is its kind.
        if (request.Payload.Span is not [_, (byte)CommandKind.PurgeJournal, ..] || !context.IsLeading) return null;
        if (!Command.TryDecode(request.Payload, out _, out var body, out var caller)) return null;
        var view = context.State.View;
        if (JournalPurge.Read(body) is not { Revision: > 0 } purge || purge.Revision <= _lastUserPurge?.Revision) return null;

        // The access checks return an error, so null means that the caller is permitted.
        if (AccessRules.CheckRoot(view.Auth, caller) is null) return null;
        if (context.Now < _lastUserPurge?.BegunAt + s_minPurgeInterval)
            return new(QuorumError.Overloaded, $"only root can start more than one purge in {s_minPurgeInterval.TotalMinutes} minutes",
                false);

        // Only a permitted purge starts the interval, so that an unauthorized user cannot block the others.
        if (AccessRules.CheckKeys(view.Auth, caller, KeyAccess.Write, purge.Keys.All) is null)
            _lastUserPurge = (context.Now, view.Revision);
        return null;
    }

    public void Handle(object message)
    {
        if (message is not FromPeer(var from, SummaryReply { Summary.PurgedRevision: > 0 and var revision })) return;
        _purgedRevisions[from] = Math.Max(_purgedRevisions.GetValueOrDefault(from), revision);
    }

    /// <summary>Returns the command with the leader's data added, or unchanged if it needs none.</summary>
    public ReadOnlyMemory<byte> Stamp(ReadOnlyMemory<byte> command)
    {
        if (AppendBatch.NeedsStamp(command.Span))
            return quota.Stamp(AppendBatch.Stamp(command, context.Replica.ClusterId, context.Clock.GetUtcNow()));
        if (command.Span is not [_, (byte)CommandKind.PurgeJournal, ..] || !Command.TryDecode(command, out _, out var request))
            return command;
        return JournalPurge.Read(request) is { Revision: > 0 } purge
            ? JournalPurge.AddReport(command, PollUnfinishedMembers(purge))
            : command;
    }

    /// <summary>
    /// Returns the names of the members that have not finished a purge, and polls them. Their responses are used when the client repeats
    /// its request.
    /// </summary>
    private List<string> PollUnfinishedMembers(JournalPurge purge)
    {
        _purgedRevisions[context.Self] = context.Replica.PurgedRevision;
        var unfinished = context.MemberIds.Where(member => _purgedRevisions.GetValueOrDefault(member) < purge.Revision).ToList();
        if (_pollThrottle.Allows(context.Now))
        {
            foreach (var member in unfinished.Where(member => member != context.Self && peers.GetConnectionStatus(member).IsConnected))
                peers.Send(member, new SummaryRequest(0));
        }

        return unfinished.ConvertAll(context.NameOf);
    }
}
