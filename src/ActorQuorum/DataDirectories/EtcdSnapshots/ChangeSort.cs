using ActorQuorum.StateMachine.Runs;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>One change as etcd stores it.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="IsDelete">Whether it is a tombstone.</param>
/// <param name="Message">The encoded <c>KeyValue</c>.</param>
internal readonly record struct EtcdChange(long Revision, bool IsDelete, byte[] Message);

/// <summary>Sorts changes by revision, and keeps the order within one. What exceeds the memory goes to temporary files.</summary>
internal sealed class ChangeSort(Func<Stream> createFile, long memoryBytes) : IDisposable
{
    private const int ChangeBytes = 100;

    /// <summary>So many files of one level become one of the next, which bounds the open files and the changes in a merge.</summary>
    private const int MaxMerged = 32;

    private readonly List<(Stream File, int Level)> _runs = [];
    private readonly List<EtcdChange> _recent = [];
    private long _recentBytes;

    public void Add(EtcdChange change)
    {
        _recent.Add(change);
        if ((_recentBytes += ChangeBytes + change.Message.Length) < memoryBytes) return;
        var (first, level) = (_runs.Count, 0);
        for (; first >= MaxMerged && _runs[first - MaxMerged].Level == level; level++) first -= MaxMerged;

        var (merged, writer) = (_runs[first..], new BinaryWriter(createFile()));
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
        _recent.Clear();
        _recentBytes = 0;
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
        [.. runs.Select(run => Read(run.File)), _recent.OrderBy(change => change.Revision)],
        static (left, right) => left.Revision.CompareTo(right.Revision));
}
