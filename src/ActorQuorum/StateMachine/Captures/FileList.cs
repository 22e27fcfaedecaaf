using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.StateMachine.Captures;

/// <summary>
/// The manifest of the LSM tree: the list of SSTables that a node's local snapshot stores instead of the keys themselves.
/// <see cref="FileListCapture"/> writes it, and <see cref="KeyValueRestore"/> reads it at startup.
/// </summary>
/// <param name="Head">The snapshot header.</param>
/// <param name="Runs">The layers of the LSM tree.</param>
/// <param name="Sizes">The size of their content.</param>
/// <param name="MeasuredAt">See <see cref="KeyIndexRoot.MeasuredAt"/>.</param>
/// <param name="KeysByLease">The number of keys of each lease that has any.</param>
internal sealed record FileList(StateHead Head, RunSet Runs, KeySizes Sizes, long MeasuredAt, Dictionary<long, int> KeysByLease) : IFileList
{
    /// <summary>
    /// The log index from which any member's snapshot is known to be an ancestor of this state, or zero if it is unknown. An older snapshot
    /// may include a write that the cluster later rejected because it needed a lost value.
    /// </summary>
    public long AgreedIndex { get; init; }

    /// <summary>
    /// Whether a member whose snapshot has this log index and revision can catch up by receiving only the later versions. That is
    /// impossible once compaction has dropped tombstones that the member still needs.
    /// </summary>
    public bool Continues(long index, long revision) =>
        AgreedIndex > 0 && index >= AgreedIndex && revision >= Head.Compacted && revision <= Head.Revision
        && revision >= Math.Min(Head.Journals.Compacted, Head.Journals.LastDelete);

    /// <summary>Reads the manifest and opens its files, without reading their content.</summary>
    public static FileList Read(ISnapshotSource state, StateHead head, bool restoresHealed = true)
    {
        if (state is not ReferenceReader { Values: { } store } source)
            throw state.Damaged("it refers to the index files of a data directory");
        var agreedIndex = source.ReadNumber();
        var measuredAt = source.ReadId();
        var sizes = new KeySizes(source.ReadNumber(), source.ReadNumber())
        {
            DiskBytes = source.ReadNumber(), LatestDiskBytes = source.ReadNumber(), MinDiskBytes = store.Options.InlineBytes + 1,
        };
        var runs = head.HasLayers ? LayerList.Read(source) : LayerList.ReadWholeFiles(source);
        if (runs.Files.IsEmpty || runs.All.Sum(layer => (long)layer.NetKeys) != head.Live)
            throw source.Damaged($"its index files do not have the {head.Live} keys that the header says");

        Dictionary<long, int> keysByLease = [];
        for (var lease = source.ReadId(); lease != 0; lease = source.ReadId()) keysByLease[lease] = source.ReadCount();
        for (var damaged = source.ReadNumber(); damaged > 0; damaged = source.ReadNumber())
        {
            var copy = source.ReadNumber();
            if (copy == damaged || store.Files.Healed.Resolve(copy) == damaged) throw source.Damaged("a repaired value is its own copy");
            source.OpenValueFile(copy, length: 1);
            if (restoresHealed) store.Files.Healed.Add(damaged, copy);
        }

        var list = new FileList(head, runs, sizes, measuredAt, keysByLease) { AgreedIndex = agreedIndex };
        source.References.Keys = list;
        return list;
    }

    public void WriteTo(ReferenceWriter sink)
    {
        Head.WriteTo(sink);
        sink.WriteNumber(AgreedIndex);
        sink.WriteId(MeasuredAt);
        sink.WriteNumbers(Sizes.TotalBytes, Sizes.LatestBytes, Sizes.DiskBytes, Sizes.LatestDiskBytes);
        if (Head.HasLayers) LayerList.Write(sink, Runs);
        else LayerList.WriteWholeFiles(sink, Runs);
        foreach (var (lease, count) in KeysByLease)
        {
            sink.WriteId(lease);
            sink.WriteNumber(count);
        }

        sink.WriteId(0);
        WriteHealed(sink, Runs.Files[0].Store.Files.Healed);
        sink.References.Keys = this;
    }

    public IStateCapture Expand(ReferenceReader state, long? since)
    {
        var stored = Read(state, StateHead.Read(state), restoresHealed: false);
        return new KeyCapture(stored.Head with { HasFileList = false, Since = since }, stored.Runs.VersionsSince((since ?? 0) + 1));
    }

    private static void WriteHealed(ReferenceWriter sink, HealedValues healed)
    {
        var files = sink.References.Files;
        foreach (var damaged in Array.FindAll(healed.List(), damaged => files.Contains(ValueFiles.GetNumber(damaged))))
        {
            // List every repaired copy, because a merge that is still running may have stored a reference to any of them.
            for (var from = damaged; healed.FindCopy(from) is { } copy; from = copy)
            {
                sink.WriteNumbers(from, copy);
                files.Add(ValueFiles.GetNumber(copy));
            }
        }

        sink.WriteNumber(0);
    }
}
