using ActorQuorum.StateMachine.Lsm.SortedRuns;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>One change as etcd stores it.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="IsDelete">Whether it is a tombstone.</param>
/// <param name="Message">The encoded <c>KeyValue</c>.</param>
internal readonly record struct EtcdChange(long Revision, bool IsDelete, byte[] Message);

/// <summary>
/// A stable external merge sort that orders changes by revision. <see cref="EtcdSnapshotWriter"/> needs it because this store lists changes
/// by key, whereas etcd stores them by revision. Changes that exceed the memory limit are spilled to temporary files as sorted runs.
/// </summary>
internal sealed class ChangeSort(Func<Stream> createFile, long memoryBytes) : IDisposable
{
    /// <summary>The estimated memory overhead of one buffered change.</summary>
    private const int ChangeBytes = 100;

    /// <summary>This many runs of one level are merged into one run of the next level, which bounds the number of open files.</summary>
    private const int MaxMerged = 32;

    private readonly List<(Stream File, int Level)> _runs = [];
    private readonly List<EtcdChange> _buffer = [];
    private long _bufferBytes;

    public void Add(EtcdChange change)
    {
        _buffer.Add(change);
        if ((_bufferBytes += ChangeBytes + change.Message.Length) < memoryBytes) return;
        // Spill the buffer as a run of level 0. If level 0 already has MaxMerged runs, merge them with the buffer into one run of level 1
        // instead, and likewise for each further level that is full. The runs to merge are those from index first to the end.
        var first = _runs.Count;
        var level = 0;
        for (; first >= MaxMerged && _runs[first - MaxMerged].Level == level; level++) first -= MaxMerged;
        var merged = _runs[first..];
        var writer = new BinaryWriter(createFile());
        _runs.Add((writer.BaseStream, level));
        foreach (var next in Merge(merged))
        {
            writer.Write(next.Revision);
            writer.Write(next.IsDelete);
            writer.Write(next.Message.Length);
            writer.Write(next.Message);
        }

        merged.ForEach(run => run.File.Dispose());
        _runs.RemoveRange(first, merged.Count);
        _buffer.Clear();
        _bufferBytes = 0;
    }

    public IEnumerable<EtcdChange> ReadAll() => Merge(_runs);

    public void Dispose() => _runs.ForEach(run => run.File.Dispose());

    private static IEnumerable<EtcdChange> Read(Stream file)
    {
        var (reader, length) = (new BinaryReader(file), file.Length);
        for (file.Position = 0; file.Position < length;)
            yield return new(reader.ReadInt64(), reader.ReadBoolean(), reader.ReadBytes(reader.ReadInt32()));
    }

    private IEnumerable<EtcdChange> Merge(List<(Stream File, int Level)> runs) => SortedMerge.Read<EtcdChange>(
        [.. runs.Select(run => Read(run.File)), _buffer.OrderBy(change => change.Revision)],
        static (left, right) => left.Revision.CompareTo(right.Revision));
}
