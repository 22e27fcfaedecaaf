using ActorQuorum.Actors;
using ActorQuorum.Actors.Startup;
using ActorQuorum.Core.Voting;
using ActorQuorum.Hosting;
using ActorQuorum.Voting.Epochs;
using Akka.Actor;

namespace ActorQuorum.Voting.Actors;

/// <summary>Writes epochs to disk. During a write, only the latest epoch is queued, because it supersedes all earlier epochs.</summary>
internal sealed class EpochActor(NodeContext context, IEpochStore epochs, IDiskThread disk, int turnLimit)
    : TurnActor(context.Environment, turnLimit)
{
    private PersistEpoch? _waiting;
    private bool _isDiskBusy;
    private Action? _stopped;
    private bool _isStopping;

    protected override void Handle(object message)
    {
        switch (message)
        {
            case KeepEpoch(var persist): if (!_isStopping) _waiting = persist; break;
            case EpochKept(var sequence): OnKept(sequence); break;
            case StopEpochs(var stopped): (_isStopping, _stopped) = (true, stopped); break;
            default: Unhandled(message); break;
        }
    }

    protected override void EndTurn()
    {
        if (_isDiskBusy) return;
        if (_waiting is { } persist)
        {
            Write(persist);
            return;
        }

        _stopped?.Invoke();
        _stopped = null;
    }

    private void Write(PersistEpoch persist)
    {
        (_waiting, _isDiskBusy) = (null, true);
        disk.Run(() => epochs.Keep(persist.Epoch), static () => { }, () => context.Storage.Tell(new EpochKept(persist.Sequence)));
    }

    private void OnKept(long sequence)
    {
        _isDiskBusy = false;
        context.Election.Tell(new EpochDurable(sequence));
    }
}
