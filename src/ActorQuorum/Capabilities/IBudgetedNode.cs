using ActorQuorum.Runtime;

namespace ActorQuorum.Capabilities;

/// <summary>A node whose clients share a memory budget.</summary>
internal interface IBudgetedNode
{
    /// <summary>Reserve the size of a large response from this budget before sending the response.</summary>
    MemoryBudget Memory { get; }
}
