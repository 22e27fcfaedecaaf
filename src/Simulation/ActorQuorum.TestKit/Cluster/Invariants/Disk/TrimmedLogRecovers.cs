using ActorQuorum.Durability.Wal;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.TestKit.Cluster.Invariants.Disk;

/// <summary>
/// Simulator invariant: the write-ahead log is still recoverable after old segments have been deleted. Recovery is tried after every
/// deletion, because random crashes rarely happen at exactly that moment.
/// </summary>
internal static class TrimmedLogRecovers
{
    /// <summary>
    /// Runs <paramref name="trim"/>, which deletes the old segments, and fails if the log was recoverable before but is not afterwards.
    /// </summary>
    public static void Check(SimulatedNode node, ulong clusterId, Action trim)
    {
        var wasCorrupt = FindRecoveryError(node, clusterId) is not null;
        trim();
        if (!wasCorrupt && FindRecoveryError(node, clusterId) is { } error)
            throw new GuaranteeViolationException(nameof(TrimmedLogRecovers), $"{node.Name} could not restart now: {error}");
    }

    /// <summary>
    /// Runs recovery on a copy of the log, so that the simulation is unaffected. Returns the error message, or null on success.
    /// </summary>
    private static string? FindRecoveryError(SimulatedNode node, ulong clusterId)
    {
        var files = node.Disk.FilesUnder(node.LogDirectory).ToDictionary(file => file.Path, file => node.Disk.Bytes(file.Path));
        var options = new WriteAheadLogOptions { ClusterId = clusterId, Member = node.Id, Incarnation = node.Incarnation };
        try
        {
            if (files.Count > 0) WriteAheadLog.Open(SimulatedDisk.Restore(0, files), node.LogDirectory, options, out _).Dispose();
            return null;
        }
        catch (IOException error)
        {
            return error.Message;
        }
    }
}
