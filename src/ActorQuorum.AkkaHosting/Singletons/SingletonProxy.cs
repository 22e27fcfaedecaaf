using ActorQuorum.Stores;
using Akka.Actor;
using Akka.Event;

namespace ActorQuorum.AkkaHosting.Singletons;

/// <summary>Forwards messages to a singleton on any node, and buffers a limited number while no singleton is running.</summary>
#pragma warning disable CA1001 // Akka does not dispose actors. PostStop cancels the tasks, and the token source holds only memory.
internal sealed class SingletonProxy : UntypedActor
#pragma warning restore CA1001
{
    private const int MaxWaiting = 1000;
    private static readonly TimeSpan s_retryPause = TimeSpan.FromMilliseconds(100);

    private readonly QuorumNode _node;
    private readonly Bytes _key;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Queue<(object Message, IActorRef Sender)> _waiting = [];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private SingletonPlace? _place;
    private NodeRole? _role;
    private IActorRef? _singleton;

    public SingletonProxy(QuorumNode node, string name) => (_node, _key) = (node, SingletonPlace.KeyOf(Context.System.Name, name));

    protected override void PreStart()
    {
        var self = Self;
        _ = Task.Run(() => FollowRoleAsync(self));
        _ = Task.Run(() => FollowPlaceAsync(self));
    }

    protected override void PostStop() => _stopping.Cancel();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case PlaceChanged(var place):
                _place = place;
                Resolve();
                break;
            case LeaderChanged(var role):
                _role = role;
                Resolve();
                break;
            default:
                if (_singleton is null) Keep(message);
                else _singleton.Forward(message);
                break;
        }
    }

    /// <summary>A location is valid only in the term that published it. In any other term, the proxy waits for a new singleton.</summary>
    private void Resolve()
    {
        _singleton = _place is not null && _role is { Leader: not null } && _place.Term == _role.Term
            ? ((ExtendedActorSystem)Context.System).Provider.ResolveActorRef(_place.Path)
            : null;
        while (_singleton is not null && _waiting.TryDequeue(out var kept)) _singleton.Tell(kept.Message, kept.Sender);
    }

    private void Keep(object message)
    {
        if (_waiting.Count == MaxWaiting)
        {
            var (oldest, sender) = _waiting.Dequeue();
            Context.System.DeadLetters.Tell(new DeadLetter(oldest, sender, Self));
            _log.Warning("No singleton is running and the buffer of {0} messages is full. Dropping the oldest message", MaxWaiting);
        }

        _waiting.Enqueue((message, Sender));
    }

    private async Task FollowRoleAsync(IActorRef self)
    {
        try
        {
            await foreach (var role in _node.RoleChanges(_stopping.Token).ConfigureAwait(false)) self.Tell(new LeaderChanged(role));
        }
        catch (OperationCanceledException)
        {
            // The proxy has stopped.
        }
    }

    private async Task FollowPlaceAsync(IActorRef self)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                // A stale local read is fine, because the watch delivers all later changes.
                var range = StoreRange.Of(_key);
                var page = await _node.Store.RangeAsync(range, 1, Consistency.Serializable, _stopping.Token).ConfigureAwait(false);
                self.Tell(new PlaceChanged(SingletonPlace.From(page.Entries is [var entry] ? entry : null)));
                await foreach (var changes in _node.Store.WatchAsync(range, page.Revision + 1, _stopping.Token).ConfigureAwait(false))
                    self.Tell(new PlaceChanged(SingletonPlace.From(changes.Changes[^1].Entry)));
            }
            catch (Exception error) when (error is QuorumException or CompactedException)
            {
                await Task.Delay(s_retryPause, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (OperationCanceledException)
            {
                // The proxy has stopped.
            }
        }
    }

    private sealed record PlaceChanged(SingletonPlace? Place) : INoSerializationVerificationNeeded;

    private sealed record LeaderChanged(NodeRole Role) : INoSerializationVerificationNeeded;
}
