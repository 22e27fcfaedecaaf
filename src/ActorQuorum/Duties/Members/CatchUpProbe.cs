using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Duties.Members;

/// <summary>
/// A linearizable read (ReadIndex) that succeeds only if this member applies the leader's commit index in time. A follower cannot tell
/// that from its own commit index, which never exceeds the entries that it has received.
/// </summary>
internal sealed class CatchUpProbe : IReplyTo
{
    private const int ElectionTimeouts = 3;

    /// <summary>Null while the read is pending.</summary>
    public bool? HasSucceeded { get; private set; }

    public static CatchUpProbe Start(DutyContext context)
    {
        var probe = new CatchUpProbe();
        var timeout = ElectionTimeouts * context.Node.Options.Election.Timeout;
        context.Tell(new Request(RequestKind.Query, Consistency.Linearizable, default, timeout, probe));
        return probe;
    }

    void IReplyTo.AnswerFrom(KeyValueView view) => HasSucceeded = true;

    void IReplyTo.Answer(CommandResult result) => HasSucceeded = result.IsSuccess;

    void IReplyTo.Fail(QuorumError error, string message) => HasSucceeded = false;
}
