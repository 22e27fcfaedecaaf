using System.Collections.Immutable;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;

namespace ActorQuorum.StateMachine.Lsm.SortedRuns;

/// <summary>
/// Serializes the layers of the LSM tree (sorted runs of SSTables, and range tombstones) for the <c>SSTableManifest</c> in a
/// snapshot. Reading also opens the files.
/// </summary>
internal static class LayerSerializer
{
    private const int End = 0;
    private const int RunKind = 1;
    private const int RangeTombstoneKind = 2;

    public static void Write(ReferenceWriter sink, LayerStack layers)
    {
        foreach (var layer in layers.All)
        {
            sink.WriteNumber(layer is RangeTombstone ? RangeTombstoneKind : RunKind);
            if (layer is RangeTombstone rangeTombstone) rangeTombstone.WriteTo(sink);
            else WriteRun(sink, (SortedRun)layer);
        }

        sink.WriteNumber(End);
    }

    public static LayerStack Read(ReferenceReader source)
    {
        List<ILayer> layers = [];
        for (var kind = source.ReadNumber(); kind != End; kind = source.ReadNumber())
        {
            layers.Add(kind switch
            {
                RunKind => ReadRun(source),
                RangeTombstoneKind => RangeTombstone.Read(source),
                _ => throw source.CorruptionError($"its index has a layer of kind {kind}, which does not exist"),
            });
        }

        for (var at = 0; at < layers.Count; at++)
            if (layers[at] is SortedRun run && run.PendingInputs >= layers.Count - at)
                throw source.CorruptionError("a merge in its index has inputs that do not exist");
        return new([.. layers]);
    }

    /// <summary>
    /// Reads the flat list of whole files that feature levels 7 and 8 stored, and groups consecutive files that are in key order into runs.
    /// </summary>
    public static LayerStack ReadWholeFiles(ReferenceReader source)
    {
        List<List<SSTable>> runs = [];
        for (var number = source.ReadCount(); number != End; number = source.ReadCount())
        {
            var file = ReadFile(source, number, hasFormat: false);
            if (runs is [.., [.., var last]] && last.Metadata.GetRange().EndsBefore(file.Metadata.LowKey)) runs[^1].Add(file);
            else runs.Add([file]);
        }

        return new([.. runs.Select(files => new SortedRun(files))]);
    }

    /// <summary>
    /// Writes a run and its slices, which are the parts of its SSTables that are still in use. For the output of an unfinished merge,
    /// <c>PendingInputs</c> is the number of layers below it that remain to be merged.
    /// </summary>
    private static void WriteRun(ReferenceWriter sink, SortedRun run)
    {
        sink.WriteNumber(run.PendingInputs);
        sink.WriteSizes(run.Bytes);
        foreach (var slice in run.Slices)
        {
            WriteFile(sink, slice.File);
            slice.WriteTo(sink);
        }

        sink.WriteNumber(End);
    }

    private static SortedRun ReadRun(ReferenceReader source)
    {
        var pendingInputs = source.ReadCount();
        var bytes = source.ReadSizes();
        var slices = ImmutableArray.CreateBuilder<SSTableSlice>();
        for (var number = source.ReadCount(); number != End; number = source.ReadCount())
            slices.Add(SSTableSlice.Read(source, ReadFile(source, number, hasFormat: true)));
        return new(slices.ToImmutable(), bytes, pendingInputs);
    }

    private static void WriteFile(ReferenceWriter sink, SSTable file)
    {
        sink.WriteNumber(file.File.Number);
        file.Metadata.WriteTo(sink);
        sink.References.Files.UnionWith(file.Metadata.ValueFiles.Keys.Append(file.File.Number));
    }

    private static SSTable ReadFile(ReferenceReader source, int number, bool hasFormat)
    {
        var summary = SSTableMetadata.Read(source, hasFormat);
        foreach (var (valueFile, use) in summary.ValueFiles) source.OpenValueFile(ValueFiles.ToLocation(valueFile, 0), (int)use.End);
        source.References.Files.Add(number);
        return new(source.Values!, source.Values!.Files.OpenIndex(number, summary.SizeBytes), summary);
    }
}
