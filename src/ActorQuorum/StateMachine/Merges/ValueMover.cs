using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.History;

namespace ActorQuorum.StateMachine.Merges;

/// <summary>
/// Copies values out of sparse value files while a merge rewrites the rows that refer to them. One mover serves many steps, so that it
/// fills its files. It runs on the disk thread.
/// </summary>
internal sealed class ValueMover(ValueStore store)
{
    private readonly ValueCopier _copier = new(store, store.RequireRoom);

    /// <summary>The numbers of the files to empty.</summary>
    public IReadOnlySet<int> Emptied { get; set; } = new HashSet<int>();

    public long MovedBytes { get; private set; }

    /// <summary>Returns the place of a value without moving it, or null if it is in memory.</summary>
    public static ValueReference? Locate(ValueStore store, KeyVersion version) =>
        version.Reference is { } value ? value with { Location = store.Files.Healed.Resolve(value.Location) } : null;

    /// <summary>Returns where a value is from now on. A large value is in its row only if the disk had no room for it.</summary>
    public ValueReference? Place(KeyVersion version)
    {
        if (Locate(store, version) is not { } value)
            return version.ValueLength <= store.Options.InlineBytes ? null : Add(version.Value.Span);
        if (!Emptied.Contains(ValueFiles.GetNumber(value.Location))) return value;

        // A damaged value stays where it is, until it is healed.
        var buffer = BufferPool.Rent(value.Length);
        var bytes = buffer.AsSpan(0, value.Length);
        if (store.Files.Read(value.Location, value.Crc, bytes) is null) value = Add(bytes);
        else store.Damaged.Suspect(value.Location);
        BufferPool.Return(buffer);
        return value;
    }

    /// <inheritdoc cref="ValueCopier.Flush"/>
    public void Flush() => _copier.Flush();

    /// <summary>Call this once the steps so far are published.</summary>
    public void OnPublished() => _copier.ReleaseFull();

    /// <summary>Ends the mover. Call this once all its steps are published or abandoned.</summary>
    public void Release() => _copier.Release();

    private ValueReference Add(ReadOnlySpan<byte> bytes)
    {
        MovedBytes += bytes.Length;
        return _copier.Add(bytes);
    }
}
