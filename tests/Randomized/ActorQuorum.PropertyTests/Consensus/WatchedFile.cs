using ActorQuorum.Platform.Files;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>A file that measures how it is written, and can claim a wrong length.</summary>
internal sealed class WatchedFile(IFile inner, long extraBytes) : IFile
{
    private long _allocatedEnd;

    public long Length => inner.Length + extraBytes;
    public int LargestAppendBytes { get; private set; }
    public long CachedBytes { get; private set; }
    public long ZeroedBytes { get; private set; }
    public bool HasSpareRoom => _allocatedEnd > Length;

    /// <summary>How often the size on the disk has changed. Each change makes the next flush write metadata.</summary>
    public int Growths { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        inner.Append(bytes);
        LargestAppendBytes = Math.Max(LargestAppendBytes, bytes.Length);
        CachedBytes += bytes.Length;
        if (Length > _allocatedEnd) Growths++;
    }

    public void Preallocate(int bytes)
    {
        inner.Preallocate(bytes);
        _allocatedEnd = Length + bytes;
        ZeroedBytes += bytes;
        Growths++;
    }

    public void Trim()
    {
        inner.Trim();
        _allocatedEnd = 0;
    }

    public void RewriteTail(long offset, ReadOnlySpan<byte> bytes) => inner.RewriteTail(offset, bytes);

    public void Uncache() => CachedBytes = 0;

    public string? FindChange() => inner.FindChange();

    public int Read(long offset, Span<byte> into) => inner.Read(offset, into);

    public void Flush() => inner.Flush();

    public void Dispose() => inner.Dispose();
}
