using System.Text.Json.Serialization;
using Google.Protobuf;

namespace ActorQuorum;

/// <summary>Identifies one uninterrupted period in which this process is the leader. Terms are equal if their numbers are.</summary>
/// <remarks>It can be injected into a service added with <c>AddLeaderHostedService</c>, and into its scoped dependencies.</remarks>
/// <param name="Number">
/// The Raft term of the embedded node or, in a host that has only a client, the fencing token of the service's lock. It increases with each
/// new leader, so it can serve as a fencing token in both cases.
/// </param>
public sealed record LeaderTerm(long Number)
{
    private static readonly StoreCondition s_missing = new(ByteString.CopyFromUtf8("leader"), _ => throw new InvalidOperationException(
        "This LeaderTerm has no condition, because it was not injected into a leader service. Set its StillHeld to that of a lock."));

    /// <summary>
    /// A condition for <c>StoreTransaction.When</c> that becomes false before the next leader's service starts, and then stays false.
    /// </summary>
    /// <remarks>If you create a term yourself, for example in a test, set this property to the condition of a lock.</remarks>
    [JsonIgnore]
    public StoreCondition StillHeld { get; init; } = s_missing;

    /// <inheritdoc/>
    public bool Equals(LeaderTerm? other) => Number == other?.Number;

    /// <inheritdoc/>
    public override int GetHashCode() => Number.GetHashCode();

    /// <inheritdoc/>
    public override string ToString() => $"LeaderTerm {{ Number = {Number} }}";
}
