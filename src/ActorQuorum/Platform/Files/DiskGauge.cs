namespace ActorQuorum.Platform.Files;

/// <summary>How much of a disk is free, compared with <c>storage.reserve</c>.</summary>
internal enum DiskSpace
{
    /// <summary>At least the reserve is free.</summary>
    Enough,

    /// <summary>Less than the reserve is free. Only commands that free space are accepted.</summary>
    Low,

    /// <summary>Less than a quarter of the reserve is free. No command is accepted.</summary>
    VeryLow,
}

/// <summary>Measures free disk space. The result is cached for one second, unless the simulator changes that.</summary>
internal sealed class DiskGauge(IFileSystem files, string directory, long reserveBytes, TimeProvider time)
{
    private long? _measuredAt;
    private DiskSpace _space;
    private long _freeBytes = -1;

    public TimeSpan Period { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The free space as last measured. Null if it was never measured. Any thread can read it.</summary>
    public long? FreeBytes => Volatile.Read(ref _freeBytes) is var bytes and >= 0 ? bytes : null;

    /// <summary>Whether less than twice the reserve was free at the last measurement. Any thread can read it.</summary>
    public bool IsNearReserve => FreeBytes - SnapshotBytes < 2 * reserveBytes;

    /// <summary>Space that counts as used, because no value file can be deleted before the next snapshot has been written.</summary>
    public long SnapshotBytes { get; set; }

    /// <summary>How much can be written before the disk <see cref="IsNearReserve"/>.</summary>
    public long? RoomBytes => FreeBytes is { } free ? Math.Max(0, free - SnapshotBytes - (2 * reserveBytes)) : null;

    public DiskSpace Measure()
    {
        if (_measuredAt is { } measuredAt && time.GetElapsedTime(measuredAt) < Period) return _space;
        _measuredAt = time.GetTimestamp();
        var freeBytes = files.GetFreeBytes(directory);
        Volatile.Write(ref _freeBytes, freeBytes);
        return _space = freeBytes - SnapshotBytes >= reserveBytes ? DiskSpace.Enough
            : freeBytes >= reserveBytes / 4 ? DiskSpace.Low : DiskSpace.VeryLow;
    }
}
