namespace ActorQuorum.Capabilities;

/// <summary>A node that can hand its leadership to a chosen member.</summary>
internal interface ITransferNode
{
    /// <summary>Hands over leadership to a voter once that voter has caught up.</summary>
    /// <returns>True if this node is no longer the leader.</returns>
    Task<bool> HandOverAsync(MemberId successor, TimeSpan timeout);
}
