using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm.SortedRuns;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// The manifest of the LSM tree: the list of SSTables that a node's local snapshot stores instead of the keys themselves.
/// <see cref="ManifestCapture"/> writes it, and <see cref="KeyValueRestore"/> reads it at startup.
/// </summary>
/// <param name="Header">The snapshot header.</param>
/// <param name="Runs">The layers of the LSM tree.</param>
/// <param name="Sizes">The size of their content.</param>
/// <param name="MeasuredAt">The compaction revision at which the size of the history in <paramref name="Sizes"/> was measured.</param>
/// <param name="KeysByLease">The number of keys of each lease that has any.</param>
internal sealed record SSTableManifest(
    StateHeader Header, LayerStack Runs, KeySizes Sizes, long MeasuredAt, Dictionary<long, int> KeysByLease) : IFileList
{
    /// <summary>
    /// The lowest log index from which another member's snapshot is known to have the same history as this state, or zero if it is unknown.
    /// An older snapshot may include a write that the cluster later rejected because it needed a value that was corrupt on every member.
    /// </summary>
    public long AgreedIndex { get; init; }

    /// <summary>
    /// Whether a member whose snapshot has this log index and revision can catch up by receiving only the later versions. Its snapshot must
    /// have the same history (see <see cref="AgreedIndex"/>), and must not be ahead of this one. It must also be recent enough that
    /// compaction has dropped no tombstone that the member needs, among either the ordinary keys or the separately compacted journal keys.
    /// </summary>
    public bool CanSendIncrementally(long index, long revision) =>
        AgreedIndex > 0 && index >= AgreedIndex && revision >= Header.Compacted && revision <= Header.Revision
        && revision >= Math.Min(Header.Journals.Compacted, Header.Journals.LastDelete);

    /// <summary>Reads the manifest and opens its files, without reading their content.</summary>
    public static SSTableManifest Read(ISnapshotSource state, StateHeader header, bool restoresRepairs = true)
    {
        if (state is not ReferenceReader { Values: { } store } source)
            throw state.CorruptionError("it refers to the index files of a data directory");
        var agreedIndex = source.ReadNumber();
        var measuredAt = source.ReadId();
        var sizes = new KeySizes(source.ReadNumber(), source.ReadNumber())
        {
            DiskBytes = source.ReadNumber(), LatestDiskBytes = source.ReadNumber(), MinDiskBytes = store.Options.InlineBytes + 1,
        };
        var runs = header.HasFlatManifest ? LayerSerializer.ReadWholeFiles(source) : LayerSerializer.Read(source);

        // A layer's NetKeys is the number of keys that it creates, minus the number that it deletes.
        if (runs.Files.IsEmpty || runs.All.Sum(layer => (long)layer.NetKeys) != header.LiveKeyCount)
            throw source.CorruptionError($"its index files do not have the {header.LiveKeyCount} keys that the header says");

        Dictionary<long, int> keysByLease = [];
        for (var lease = source.ReadId(); lease != 0; lease = source.ReadId()) keysByLease[lease] = source.ReadCount();

        // SSTables are immutable, so the manifest lists each repaired value as a pair: its corrupt location and the location of its copy.
        for (var corruptLocation = source.ReadNumber(); corruptLocation > 0; corruptLocation = source.ReadNumber())
        {
            var copy = source.ReadNumber();
            if (copy == corruptLocation || store.Files.Repaired.Resolve(copy) == corruptLocation)
                throw source.CorruptionError("a repaired value is its own copy");
            source.OpenValueFile(copy, length: 1);
            if (restoresRepairs) store.Files.Repaired.Add(corruptLocation, copy);
        }

        var manifest = new SSTableManifest(header, runs, sizes, measuredAt, keysByLease) { AgreedIndex = agreedIndex };
        source.References.Keys = manifest;
        return manifest;
    }

    public void WriteTo(ReferenceWriter sink)
    {
        Header.WriteTo(sink);
        sink.WriteNumber(AgreedIndex);
        sink.WriteId(MeasuredAt);
        sink.WriteNumbers(Sizes.TotalBytes, Sizes.LatestBytes, Sizes.DiskBytes, Sizes.LatestDiskBytes);
        LayerSerializer.Write(sink, Runs);
        foreach (var (lease, count) in KeysByLease)
        {
            sink.WriteId(lease);
            sink.WriteNumber(count);
        }

        sink.WriteId(0);
        WriteRepairedValues(sink, Runs.Files[0].Store.Files.Repaired);
        sink.References.Keys = this;
    }

    /// <summary>
    /// Returns a writer for the keys themselves, which turns this snapshot into a self-contained one. If <paramref name="since"/> is given,
    /// it writes only the later versions.
    /// </summary>
    public IStateCapture Expand(ReferenceReader state, long? since)
    {
        var stored = Read(state, StateHeader.Read(state), restoresRepairs: false);
        return new KeyCapture(stored.Header with { HasManifest = false, Since = since }, stored.Runs.VersionsSince((since ?? 0) + 1));
    }

    private static void WriteRepairedValues(ReferenceWriter sink, RepairedValueLocations repaired)
    {
        var files = sink.References.Files;
        foreach (var corruptLocation in Array.FindAll(
            repaired.List(), corruptLocation => files.Contains(ValueFiles.GetNumber(corruptLocation))))
        {
            // A copy can become corrupt and be repaired again. List the whole chain of copies, because a merge that is still running may
            // have stored a reference to any of them.
            for (var from = corruptLocation; repaired.FindCopy(from) is { } copy; from = copy)
            {
                sink.WriteNumbers(from, copy);
                files.Add(ValueFiles.GetNumber(copy));
            }
        }

        sink.WriteNumber(0);
    }
}
