using System.Buffers;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Snapshots;

/// <summary>
/// Converts a self-contained snapshot, such as one received from the leader, into the local form in which large values are stored in
/// separate value files. It streams in one pass without building an index, and reuses values that the node already has on disk. It parses
/// the layout of <see cref="KeyValueCapture"/> up to the last key, copies the rest unchanged, and leaves validation to
/// <see cref="KeyValueRestore"/>.
/// </summary>
/// <param name="source">The snapshot, which has been read up to its keys.</param>
/// <param name="header">The snapshot's header.</param>
/// <param name="current">The node's current index.</param>
/// <param name="values">Receives the large values. Null if the node has no value files.</param>
/// <param name="inlineBytes">The size of the largest value that stays in memory.</param>
internal sealed class SnapshotImport(SnapshotReader source, StateHeader header, KeyIndexRoot current, ValueCopier? values, int inlineBytes)
{
    /// <summary>
    /// The memory for a version that the restored state shares with the current one: its entries in the tree, the history and the sort
    /// buffer.
    /// </summary>
    private const int SharedVersionBytes = 56;

    /// <summary>The additional memory for a new version, together with the header of its key.</summary>
    private const int NewVersionBytes = 122;

    private readonly ArrayBufferWriter<byte> _value = new();

    /// <summary>Whether the result refers to value files.</summary>
    public bool HasReferences => values is not null;

    /// <summary>The approximate memory that the new state needs while the current one still exists.</summary>
    public long RestoreBytes { get; private set; }

    /// <summary>
    /// Copies the state and verifies the source to its end. Returns the value files that the copy refers to, or null if it is
    /// self-contained.
    /// </summary>
    /// <param name="target">The new snapshot.</param>
    /// <param name="onProgress">Called after each version or block.</param>
    public SnapshotReferences? CopyTo(ISnapshotSink target, Action onProgress)
    {
        var references = HasReferences ? new ReferenceWriter(target) : null;
        var sink = references ?? target;
        (header with { Since = null }).WriteTo(sink);

        // Each key is preceded by its length plus one. Zero ends the list of keys, and also each key's list of versions.
        while (references is not null && CopyNumber(sink) is > 0 and var lengthPlusOne)
        {
            var key = source.ReadBytes(lengthPlusOne - 1, "a key");
            sink.Write(key);
            var known = current.HasFiles ? null : current.FindLive(key);
            RestoreBytes += known is null ? key.Length : 0;
            for (var isNewest = true; CopyNumber(sink) is > 0 and var revision; isNewest = false)
            {
                known = known?.At(revision);
                var same = known?.ModRevision == revision ? known : null;
                var inlineBytes = CopyVersion(references, same);

                // Estimate the restore's memory. It can reuse the current state's object for a version only if that is the key's newest
                // version and has no predecessor (Older).
                RestoreBytes += SharedVersionBytes + (isNewest && same is { Older: null } ? 0 : NewVersionBytes + inlineBytes);
                onProgress();
            }
        }

        for (var rest = source.ReadSome(); !rest.IsEmpty; rest = source.ReadSome())
        {
            sink.Write(rest);
            onProgress();
        }

        source.Finish();
        references?.Complete();
        values?.Complete();
        return references?.References;
    }

    /// <summary>Copies one version. Returns the length of its value if that stays in memory, and otherwise zero.</summary>
    private long CopyVersion(ReferenceWriter sink, KeyVersion? known)
    {
        // The create revision, the version and the lease.
        CopyNumber(sink);
        CopyNumber(sink);
        if (header.HasLeases) sink.WriteId(source.ReadId());
        var length = CopyNumber(sink);
        if (length > Math.Min(source.MaxRemainingBytes, Array.MaxLength))
            throw source.CorruptionError($"a value has a length of {length} bytes, but at most {source.MaxRemainingBytes} bytes follow");
        var value = _value.GetSpan((int)length)[..(int)length];
        source.Read(value);
        if (length <= inlineBytes)
        {
            sink.Write(value);
            return length;
        }

        sink.WriteReference(known?.Reference is { } stored && values!.TryShare(stored, value) ? stored : values!.Add(value));
        return 0;
    }

    private long CopyNumber(ISnapshotSink sink)
    {
        var number = source.ReadNumber();
        sink.WriteNumber(number);
        return number;
    }
}
