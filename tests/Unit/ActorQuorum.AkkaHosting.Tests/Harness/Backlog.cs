using System.Collections.Concurrent;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting.Tests.Harness;

/// <summary>Keeps an actor busy while messages wait in its mailbox, and records the messages that it handles.</summary>
internal sealed class Backlog
{
    private readonly TaskCompletionSource<IActorRef> _busy = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _resumed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ConcurrentQueue<string> Handled { get; } = new();

    /// <summary>Completes when the actor is busy with "first". The messages "second" and "third" are then in its mailbox.</summary>
    public Task<IActorRef> Busy => _busy.Task;

    public Task Stopped => _stopped.Task;

    public Props Props => Props.Create(() => new Worker(this));

    /// <summary>Lets the actor finish its current message, and waits until it has.</summary>
    public Task ResumeAsync()
    {
        _resumed.SetResult();
        return Eventually.ShouldBeAsync(() => !Handled.IsEmpty, "the actor finishes its current message");
    }

    /// <summary>The actor has a stash, and therefore needs a special mailbox.</summary>
    private sealed class Worker : ReceiveActor, IWithUnboundedStash
    {
        private readonly Backlog _backlog;

        public Worker(Backlog backlog)
        {
            _backlog = backlog;
            ReceiveAsync<string>(message => message == "first", async message =>
            {
                backlog._busy.TrySetResult(Self);
                await backlog._resumed.Task;
                backlog.Handled.Enqueue(message);
            });
            Receive<string>(backlog.Handled.Enqueue);
            Self.Tell("first");
            Self.Tell("second");
            Self.Tell("third");
        }

        public IStash Stash { get; set; } = null!;

        protected override void PostStop() => _backlog._stopped.TrySetResult();
    }
}
