using ActorQuorum.JournalFormats;

namespace ActorQuorum.Journals;

/// <summary>
/// Signals that a journal request was routed with an outdated map (the assignment of slices to clusters), or lacked the persistence ID's
/// highest sequence number from its previous cluster. The request had no effect, and the journal retries it, so the exception never reaches
/// the application.
/// </summary>
internal sealed class StaleRouteException(AppendResult? result = null) : Exception("The map of the journal has changed.")
{
    /// <summary>The cluster's result for the rejected append, or null if the router already has the newer map.</summary>
    public AppendResult? Result => result;
}
