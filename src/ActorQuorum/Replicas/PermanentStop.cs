using ActorQuorum.DataDirectories.Live;

namespace ActorQuorum.Replicas;

/// <summary>Keeps a node that must not serve from starting again, for example because its cluster was replaced.</summary>
/// <param name="marker">Null if the node has no data directory.</param>
internal sealed class PermanentStop(StopMarker? marker)
{
    /// <summary>
    /// Makes later starts fail with the same error, and returns the error with which to stop now. The write is synchronous, so that it
    /// precedes the process exit.
    /// </summary>
    /// <param name="error">The cause and the remedy.</param>
    /// <param name="alternative">Another remedy, which ends with deleting the marker, or null.</param>
    public string Record(string error, string? alternative = null) =>
        marker?.Write(alternative is null ? error : $"{error} {alternative}, and delete {marker.Path}.") ?? error;
}
