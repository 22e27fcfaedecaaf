using ActorQuorum.KeyValues.Watches;

namespace ActorQuorum.Capabilities;

internal interface IWatchedNode
{
    /// <summary>The watches on the node's store. They end when the node stops or restarts with different data.</summary>
    WatchHub Watches { get; }
}
