using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.Live;

/// <summary>
/// The file that keeps a cluster which was founded by accident from starting again, even while the real one is out of reach. It names
/// the incarnation, so <c>aq reset</c> and <c>aq solo</c> end its effect.
/// </summary>
internal sealed class ClaimNote(IFileSystem files, DataDirectory directory)
{
    public const string JoinAdvice =
        "with the client addresses of that cluster in cluster.join or --join (`aq etcd`: with --initial-cluster-state existing)";

    private readonly string _path = Path.Combine(directory.Root, "other-cluster");
    private readonly string _firstLine = $"{directory.Incarnation:x16}\n";

    /// <summary>Returns the error with which the node stops.</summary>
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
