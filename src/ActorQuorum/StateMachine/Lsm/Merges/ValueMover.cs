using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Lsm.Merges;

/// <summary>
/// Garbage-collects value files during a merge (LSM compaction): it copies live values out of sparse files while a <see cref="MergeStep"/>
/// rewrites the rows that refer to them. One mover serves many steps, so that its output files become full. It runs on the disk thread.
/// </summary>
internal sealed class ValueMover(ValueStore store)
{
    private readonly ValueCopier _copier = new(store, store.RequireFreeSpace);

    /// <summary>The numbers of the files to empty.</summary>
    public IReadOnlySet<int> FilesToEmpty { get; set; } = new HashSet<int>();

    public long MovedBytes { get; private set; }

    /// <summary>Returns the current location of a value without moving it, or null if it is not in a value file.</summary>
    public static ValueReference? Locate(ValueStore store, KeyVersion version) =>
        version.Reference is { } value ? value with { Location = store.Files.Repaired.Resolve(value.Location) } : null;

    /// <summary>
    /// Returns the location to store in the new row, moving the value if necessary, or null to keep it inline. A large value is inline only
    /// if the disk was full, and is moved to a value file here.
    /// </summary>
    public ValueReference? Place(KeyVersion version)
    {
        if (Locate(store, version) is not { } value)
            return version.ValueLength <= store.Options.InlineBytes ? null : Add(version.Value.Span);
        if (!FilesToEmpty.Contains(ValueFiles.GetNumber(value.Location))) return value;

        // A corrupt value stays where it is until it is repaired.
        var buffer = BufferPool.Rent(value.Length);
        var bytes = buffer.AsSpan(0, value.Length);
        if (store.Files.Read(value.Location, value.Crc, bytes) is null) value = Add(bytes);
        else store.RepairQueue.Suspect(value.Location);
        BufferPool.Return(buffer);
        return value;
    }

    /// <inheritdoc cref="ValueCopier.Flush"/>
    public void Flush() => _copier.Flush();

    /// <summary>Call this method once the completed steps have been published.</summary>
    public void OnPublished() => _copier.ReleaseFull();

    /// <summary>Releases the mover's files. Call this method once all its steps are published or abandoned.</summary>
    public void Release() => _copier.Release();

    private ValueReference Add(ReadOnlySpan<byte> bytes)
    {
        MovedBytes += bytes.Length;
        return _copier.Add(bytes);
    }
}
