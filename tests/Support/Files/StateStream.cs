using System.Runtime.InteropServices;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;

namespace ActorQuorum.Tests.Support;

/// <summary>The bytes of a state in memory, without the blocks and checksums of a snapshot file.</summary>
internal sealed class StateStream(byte[] bytes) : ISnapshotSink, ISnapshotSource
{
    private readonly List<byte> _bytes = [.. bytes];
    private int _read;

    public StateStream()
        : this([])
    {
    }

    public byte[] Bytes => [.. _bytes];

    public long WrittenBytes => _bytes.Count;

    public long MaxRemainingBytes => _bytes.Count - _read;

    public static StateStream Of(KeyValueStore machine)
    {
        var stream = new StateStream();
        using var capture = machine.Files.Capture();
        while (capture.WriteNext(stream, 1 << 16))
        {
        }

        return stream;
    }

    public void Write(ReadOnlySpan<byte> bytes) => _bytes.AddRange(bytes);

    public void Read(Span<byte> into)
    {
        if (into.Length > MaxRemainingBytes)
        {
            throw CorruptionError("the state is incomplete");
        }

        CollectionsMarshal.AsSpan(_bytes).Slice(_read, into.Length).CopyTo(into);
        _read += into.Length;
    }

    public SnapshotDamagedException CorruptionError(string what) => new("memory", _read, what);

    public NewerFormatException NewerFormatError(string what) => new("memory", _read, what);
}
