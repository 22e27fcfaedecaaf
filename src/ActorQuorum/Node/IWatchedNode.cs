using ActorQuorum.Commands;
using ActorQuorum.KeyValues.Watches;
using ActorQuorum.Stores;

namespace ActorQuorum.Node;

internal interface IWatchedNode : IWatchSource
{
    /// <summary>The watches on the node's store. They end when the node stops or restarts with different data.</summary>
    WatchHub Watches { get; }

    IAsyncEnumerable<StoreChanges> IWatchSource.WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken)
    {
        var hub = Watches;
        return StoreWatch.ReadAsync(hub, keys, fromRevision, hub.Source.History.Revision, cancellationToken);
    }
}
