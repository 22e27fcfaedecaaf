using System.Buffers;
using System.Runtime.InteropServices;

namespace ActorQuorum.StateMachine.Processors;

/// <summary>
/// A stored value that the garbage collector can free while a processor (a user-defined command handler) still refers to it. The bytes are
/// held through a weak reference and read again on demand, so that a handler that keeps the values of a large range cannot exhaust the
/// memory.
/// </summary>
internal sealed class CollectableValue : MemoryManager<byte>
{
    private readonly Func<ReadOnlyMemory<byte>> _read;
    private readonly WeakReference<byte[]> _bytes;
    private readonly int _length;

    public CollectableValue(Func<ReadOnlyMemory<byte>> read)
    {
        _read = read;
        var bytes = Read();
        (_bytes, _length) = (new(bytes), bytes.Length);
    }

    public override Memory<byte> Memory => CreateMemory(_length);

    public override Span<byte> GetSpan() => GetArray();

    public override MemoryHandle Pin(int elementIndex = 0) => GetArray().AsMemory(elementIndex).Pin();

    public override void Unpin()
    {
    }

    protected override void Dispose(bool disposing)
    {
    }

    private byte[] GetArray()
    {
        if (!_bytes.TryGetTarget(out var bytes)) _bytes.SetTarget(bytes = Read());
        return bytes;
    }

    private byte[] Read()
    {
        var value = _read();
        return MemoryMarshal.TryGetArray(value, out var part) && part.Array?.Length == value.Length ? part.Array : value.ToArray();
    }
}
