namespace ActorQuorum.TestKit.Disk;

/// <summary>
/// The contents of one file on a <see cref="SimulatedDisk"/>, in two versions: what a read returns now (the page cache), and what would
/// survive a power failure.
/// </summary>
internal sealed class DiskContent
{
    private const int SectorBytes = 512;

    private byte[] _live = [];
    private byte[] _durable = [];
    private int _durableLength;

    /// <summary>The offset of the first byte appended since the last flush attempt.</summary>
    private int _dirtyFrom;

    private int _preallocatedEnd;

    /// <summary>
    /// The end of the preallocated zeros as of the last flush. A power failure restores them, unless their removal was flushed.
    /// </summary>
    private int _durablePreallocatedEnd;

    public int Length { get; private set; }

    public bool HasUnflushedBytes => Length > _durableLength;

    public ReadOnlySpan<byte> Live => _live.AsSpan(0, Length);

    public void Append(ReadOnlySpan<byte> bytes)
    {
        Grow(ref _live, Length + bytes.Length);
        bytes.CopyTo(_live.AsSpan(Length));
        Length += bytes.Length;
    }

    /// <summary>Removes the end of the page cache's version. The durable version keeps it until the next flush.</summary>
    public void Rewind(int length)
    {
        _live.AsSpan(length).Clear();
        Length = length;
        _dirtyFrom = Math.Min(_dirtyFrom, length);
    }

    /// <summary>Preallocates zeros after the end of the file. They become visible only after a crash.</summary>
    public void Preallocate(int bytes) => _preallocatedEnd = Length + bytes;

    /// <summary>
    /// Makes the preallocated zeros part of the file's length after a crash. A real file already includes them, and only the crashed
    /// process knew where its data ended.
    /// </summary>
    public void ExposePreallocated()
    {
        if (_preallocatedEnd > Length) Append(new byte[_preallocatedEnd - Length]);
        _preallocatedEnd = 0;
    }

    public void Flush()
    {
        MakeDurableUpTo(Length);
        if (_durableLength > Length) _durable.AsSpan(Length).Clear();
        _durableLength = _dirtyFrom = Length;
        _durablePreallocatedEnd = _preallocatedEnd;
    }

    /// <summary>
    /// Fails a flush the way the kernel does: the pages are marked clean, so no later flush writes them, but they can still be read.
    /// </summary>
    public void FailFlush() => _dirtyFrom = Length;

    public void FlipBit(long offset, int bit)
    {
        _live[offset] ^= (byte)(1 << bit);
        if (offset < _durableLength)
            _durable[offset] ^= (byte)(1 << bit);
    }

    /// <summary>Truncates the file, as an external program could.</summary>
    public void Truncate(long length)
    {
        Length = (int)Math.Min(length, Length);
        _durableLength = Math.Min(_durableLength, Length);
        _dirtyFrom = Math.Min(_dirtyFrom, Length);
        _durablePreallocatedEnd = 0;
        // If the file grows again, the truncated part must read as zeros.
        _live.AsSpan(Length).Clear();
        _durable.AsSpan(_durableLength).Clear();
    }

    public void Crash(CrashMode mode, DiskRandom random)
    {
        switch (mode)
        {
            case CrashMode.ProcessOnly:
                return;
            case CrashMode.KeepAll:
                MakeDurableUpTo(Length);
                break;
            case CrashMode.Tear:
                MakeDurableUpTo(_durableLength + random.UpTo(Math.Max(0, Length - _durableLength)));
                break;
            case CrashMode.Sectors:
                // The file may keep its full length even though some of its sectors were never written.
                int synced = _durableLength;
                MakeDurableUpTo(random.NextBool() ? Length : synced + random.UpTo(Math.Max(0, Length - synced)));
                LoseSectors(synced, random);
                break;
        }

        _live = _durable.AsSpan(0, _durableLength).ToArray();
        Length = _dirtyFrom = _durableLength;
        if (mode != CrashMode.KeepAll) _preallocatedEnd = Math.Max(_preallocatedEnd, _durablePreallocatedEnd);
        ExposePreallocated();
        Flush();
    }

    private void MakeDurableUpTo(int length)
    {
        Grow(ref _durable, length);
        if (length > _dirtyFrom)
            _live.AsSpan(_dirtyFrom, length - _dirtyFrom).CopyTo(_durable.AsSpan(_dirtyFrom));
        _durableLength = Math.Max(_durableLength, length);
    }

    private void LoseSectors(int synced, DiskRandom random)
    {
        for (int at = synced; at < _durableLength;)
        {
            int next = Math.Min(_durableLength, ((at / SectorBytes) + 1) * SectorBytes);
            if (random.NextBool())
                _durable.AsSpan(at, next - at).Clear();
            at = next;
        }
    }

    private static void Grow(ref byte[] bytes, int length)
    {
        if (bytes.Length < length)
            Array.Resize(ref bytes, Math.Max(length, 2 * bytes.Length));
    }
}
