using ActorQuorum.Requests;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Node.Instances;

/// <summary>Takes the answer to a keep-alive from the actors to its holder, without the thread pool.</summary>
internal sealed class UrgentRenewal(Action<bool> done) : IReplyTo
{
    public void Answer(CommandResult result) => Report(result.IsSuccess);

    public void AnswerFrom(KeyValueView view) => Report(isRenewed: false);

    public void Fail(QuorumError error, string message) => Report(isRenewed: false);

    private void Report(bool isRenewed) => UrgentThreads.Run(() => done(isRenewed));
}
