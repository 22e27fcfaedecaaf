using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals;

/// <summary>A request was made with an outdated map, or lacked an earlier head. It had no effect, and never reaches the user.</summary>
#pragma warning disable CA1032, CA1064 // Only the code of the journal catches it.
internal sealed class StaleRouteException(AppendResult? result = null) : Exception("The map of the journal has changed.")
#pragma warning restore CA1032, CA1064
{
    /// <summary>The cluster's answer for a record. Null if the router has learned the newer map already.</summary>
    public AppendResult? Result => result;
}
