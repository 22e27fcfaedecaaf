using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.BackgroundTasks.Members;

/// <summary>
/// Tests whether this member has caught up, by issuing a linearizable read (ReadIndex) that succeeds only if the member applies the
/// leader's commit index in time. A follower's own commit index cannot show this, because it never exceeds the entries that the follower
/// has received. <see cref="UnhealthyMemberDrainer"/> uses the probe before a drained member serves clients again.
/// </summary>
internal sealed class CatchUpProbe : IReplyTo
{
    private const int TimeoutInElectionTimeouts = 3;

    /// <summary>Null while the read is pending.</summary>
    public bool? HasSucceeded { get; private set; }

    public static CatchUpProbe Start(BackgroundTaskContext context, TimeSpan electionTimeout)
    {
        var probe = new CatchUpProbe();
        var timeout = TimeoutInElectionTimeouts * electionTimeout;
        context.Tell(new Request(RequestKind.Query, Consistency.Linearizable, ReadOnlyMemory<byte>.Empty, timeout, probe));
        return probe;
    }

    void IReplyTo.RespondFrom(KeyValueView view) => HasSucceeded = true;

    void IReplyTo.Respond(CommandResult result) => HasSucceeded = result.IsSuccess;

    void IReplyTo.Fail(QuorumError error, string message) => HasSucceeded = false;
}
