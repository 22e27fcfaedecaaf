using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// The marker file <c>other-cluster</c>, which a node writes when it discovers that it has bootstrapped a new cluster by accident while its
/// real cluster still counts it as a member.
/// </summary>
/// <remarks>
/// The marker keeps the node from starting again, even if the real cluster is unreachable then. It contains the directory's incarnation
/// (ID), so it no longer applies after <c>aq reset</c> (which clears the directory) or <c>aq solo</c> (which forces a new single-member
/// cluster), because both assign a new incarnation.
/// </remarks>
internal sealed class ForeignClusterMarker(IFileSystem files, DataDirectory directory)
{
    public const string JoinAdvice =
        "with the client addresses of that cluster in cluster.join or --join (`aq etcd`: with --initial-cluster-state existing)";

    private readonly string _path = Path.Combine(directory.Root, "other-cluster");
    private readonly string _firstLine = $"{directory.Incarnation:x16}\n";

    /// <summary>Writes the marker, and returns the error with which the node stops.</summary>
    public DataDirectoryException Write(string text)
    {
        HintFile.TryWrite(files, _path, $"{_firstLine}{text}\n", isDurable: true);
        return ToError(text);
    }

    public void ThrowIfFound()
    {
        if (HintFile.Read(files, _path) is { } content && content.StartsWith(_firstLine, StringComparison.Ordinal))
            throw ToError(content[_firstLine.Length..].TrimEnd());
    }

    private DataDirectoryException ToError(string text) => new(
        $"{text} Move {directory.Root} away: any writes that the new cluster accepted exist only in that directory. Then start the node "
        + $"{JoinAdvice}. To keep the new cluster instead, stop the other cluster or remove this member from it, and delete {_path}.");
}
