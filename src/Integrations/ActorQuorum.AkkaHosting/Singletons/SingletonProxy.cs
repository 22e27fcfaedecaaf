using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>
/// The actor through which an application sends messages to a <see cref="QuorumSingleton"/> on whichever node is the leader. It watches the
/// singleton's location in the store, and buffers up to 1,000 messages while no singleton is running in the current term.
/// </summary>
#pragma warning disable CA1001 // Akka does not dispose actors. PostStop cancels the tasks, and the token source holds only memory.
internal sealed class SingletonProxy(QuorumNode node, string name) : UntypedActor
#pragma warning restore CA1001
{
    private const int MaxBufferedMessages = 1000;

    private readonly Bytes _key = SingletonLocation.GetKey(Context.System.Name, name);
    private readonly CancellationTokenSource _stopping = new();
    private readonly Queue<(object Message, IActorRef Sender)> _buffer = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private SingletonLocation? _location;
    private NodeRole? _role;
    private IActorRef? _singleton;

    protected override void PreStart()
    {
        var self = Self;
        _ = Task.Run(() => WatchRoleAsync(self));
        _ = Task.Run(() => WatchLocationAsync(self));
    }

    protected override void PostStop() => _stopping.Cancel();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case LocationChanged(var location):
                _location = location;
                Resolve();
                break;
            case LeaderChanged(var role):
                _role = role;
                Resolve();
                break;
            default:
                if (_singleton is null) BufferMessage(message);
                else _singleton.Forward(message);
                break;
        }
    }

    /// <summary>Resolves the singleton and flushes the buffer, but only if the location was published in the current term.</summary>
    private void Resolve()
    {
        _singleton = _location is not null && _role is { Leader: not null } && _location.Term == _role.Term
            ? ((ExtendedActorSystem)Context.System).Provider.ResolveActorRef(_location.Path)
            : null;
        while (_singleton is not null && _buffer.TryDequeue(out var item)) _singleton.Tell(item.Message, item.Sender);
    }

    private void BufferMessage(object message)
    {
        if (_buffer.Count == MaxBufferedMessages)
        {
            var (oldest, sender) = _buffer.Dequeue();
            Context.System.DeadLetters.Tell(new DeadLetter(oldest, sender, Self));
            _log.Warning(
                "No singleton is running and the buffer of {0} messages is full. Dropping the oldest message", MaxBufferedMessages);
        }

        _buffer.Enqueue((message, Sender));
    }

    private async Task WatchRoleAsync(IActorRef self)
    {
        await foreach (var role in node.RoleChanges(_stopping.Token).ConfigureAwait(false)) self.Tell(new LeaderChanged(role));
    }

    private async Task WatchLocationAsync(IActorRef self)
    {
        var stream = new ListAndWatch(node.Store, StoreRange.Of(_key).Interval)
        {
            Consistency = Consistency.Serializable, RetriesRejections = true,
        };
        await foreach (var (_, changes) in stream.ReadAsync(_stopping.Token).ConfigureAwait(false))
            self.Tell(new LocationChanged(SingletonLocation.From(changes is [var change] ? change.Entry : null)));
    }

    private sealed record LocationChanged(SingletonLocation? Location) : INoSerializationVerificationNeeded;

    private sealed record LeaderChanged(NodeRole Role) : INoSerializationVerificationNeeded;
}
