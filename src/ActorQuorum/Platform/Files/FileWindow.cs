namespace ActorQuorum.Platform.Files;

/// <summary>
/// An in-memory <see cref="IFile"/> that retains only a sliding window of its most recent bytes. It lets a reader stream the output of code
/// that writes to a file, without holding the whole file in memory.
/// </summary>
internal sealed class FileWindow : IFile
{
    private byte[] _bytes = [];

    /// <summary>The first offset that can be read.</summary>
    public long Start { get; private set; }

    /// <summary>The first offset that the reader still needs. An append may discard the bytes before it.</summary>
    public long KeepFrom { get; set; }

    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        if (Length - Start + bytes.Length > _bytes.Length)
        {
            var start = Math.Clamp(KeepFrom, Start, Length);
            var kept = _bytes.AsSpan((int)(start - Start), (int)(Length - start));
            if (2 * (kept.Length + bytes.Length) > _bytes.Length) _bytes = new byte[3 * (kept.Length + bytes.Length)];
            kept.CopyTo(_bytes);
            Start = start;
        }

        bytes.CopyTo(_bytes.AsSpan((int)(Length - Start)));
        Length += bytes.Length;
    }

    public int Read(long offset, Span<byte> into)
    {
        var count = (int)Math.Clamp(Length - offset, 0, into.Length);
        if (count > 0) _bytes.AsSpan((int)(offset - Start), count).CopyTo(into);
        return count;
    }

    public void Flush()
    {
    }

    public void Dispose()
    {
    }
}
