using ActorQuorum.Runtime;

namespace ActorQuorum.Capabilities;

/// <summary>A node whose clients share a memory budget.</summary>
internal interface IBudgetedNode
{
    /// <summary>The shared budget. Charge a large response to it before sending the response.</summary>
    MemoryBudget Memory { get; }
}
