using ActorQuorum.Actors.Shared;
using ActorQuorum.Core.Voting;
using ActorQuorum.Platform.Threads;
using ActorQuorum.Voting.Epochs;
using Akka.Actor;

namespace ActorQuorum.Voting.Actors;

/// <summary>
/// The storage actor of a node in the broadcast election. It writes each epoch (the counterpart of a Raft term) that the node accepts to
/// disk, and reports to the election actor when it is durable. If several epochs arrive during a write, only the newest is written next,
/// because it supersedes the others. Writes start in <see cref="EndTurn"/>, which runs after each batch of messages.
/// </summary>
internal sealed class EpochActor(ActorHost host, IEpochStore epochs, IDiskThread disk) : TurnActor(host, VotingActors.TurnMessages)
{
    private PersistEpoch? _pendingWrite;
    private bool _isDiskBusy;
    private Action? _onStopped;
    private bool _isStopping;

    protected override void Handle(object message)
    {
        switch (message)
        {
            case PersistEpoch persist: if (!_isStopping) _pendingWrite = persist; break;
            case EpochDurable:
                _isDiskBusy = false;
                Host.Election.Tell(message);
                break;
            case StopEpochs(var stopped):
                _isStopping = true;
                _onStopped = stopped;
                break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        if (_isDiskBusy) return;
        if (_pendingWrite is { } persist)
        {
            Write(persist);
            return;
        }

        _onStopped?.Invoke();
        _onStopped = null;
    }

    private void Write(PersistEpoch persist)
    {
        _pendingWrite = null;
        _isDiskBusy = true;
        disk.Run(() => epochs.Save(persist.Epoch), static () => { }, () => Host.Storage.Tell(new EpochDurable(persist.Sequence)));
    }
}
