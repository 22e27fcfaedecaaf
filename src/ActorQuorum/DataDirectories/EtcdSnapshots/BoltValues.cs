using ActorQuorum.Durability.Values;
using ActorQuorum.Platform.Files;

namespace ActorQuorum.DataDirectories.EtcdSnapshots;

/// <summary>Reads values where they are in etcd's database. A value is contiguous there, so its location is its offset.</summary>
internal sealed class BoltValues(IFile file, string path) : ValueSource
{
    /// <summary>In etcd's encoding, only the lease can follow the value.</summary>
    private const int MaxTrailingBytes = 16;

    /// <summary>Returns the place of a value within the entry at <paramref name="offset"/>, or null if it is not at its end.</summary>
    public ValueReference? Find(ReadOnlySpan<byte> value, ReadOnlySpan<byte> entry, long offset)
    {
        var start = Math.Max(0, entry.Length - value.Length - MaxTrailingBytes);
        return entry[start..].LastIndexOf(value) is >= 0 and var at
            ? new(this, offset + start + at, value.Length, Crc32C.Append(0, value))
            : null;
    }

    public override void Read(StoredValue value, Span<byte> into, bool keeps)
    {
        if (file.Read(value.Reference!.Value.Location, into) < into.Length || Crc32C.Append(0, into) != value.Crc)
            throw new SnapshotRefusedException(path, "it has changed while it was being read");
    }
}
