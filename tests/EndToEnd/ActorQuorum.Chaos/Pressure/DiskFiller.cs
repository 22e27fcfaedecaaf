using System.Diagnostics;

namespace ActorQuorum.Chaos.Pressure;

/// <summary>Another program on the nodes' disks. It takes all space but a rest, also the space that the nodes free meanwhile.</summary>
internal sealed class DiskFiller(PressurePlan plan, IReadOnlyList<SmallDisk> disks)
{
    private const string FileName = "other-program";

    /// <summary>The nodes measure their disks once a second, and then tell each other.</summary>
    private static readonly TimeSpan s_noticeTime = TimeSpan.FromSeconds(3);

    private readonly byte[] _block = new byte[256 << 10];
    private long _lastStarvedAt;

    /// <summary>Whether all disks were filled, one to a quarter of the reserve, at this timestamp, shortly before it, or since.</summary>
    public bool HasStarvedNodesSince(long timestamp)
    {
        var starvedAt = Volatile.Read(ref _lastStarvedAt);
        return plan.FilledDisks.Count > 1 && starvedAt != 0 && Stopwatch.GetElapsedTime(starvedAt, timestamp) < s_noticeTime;
    }

    public async Task RunAsync(CancellationToken stop)
    {
        await Task.Delay(PressurePlan.LoadTime / 3, stop);
        List<SmallDisk> filled = [.. plan.FilledDisks.Select(member => disks[member - 1])];
        try
        {
            while (true)
            {
                foreach (var disk in filled) Fill(disk);
                await Task.Delay(50, stop);
            }
        }
        finally
        {
            foreach (var disk in filled) File.Delete(Path.Combine(disk.Root, FileName));
        }
    }

    private void Fill(SmallDisk disk)
    {
        using var file = new FileStream(Path.Combine(disk.Root, FileName), FileMode.Append, FileAccess.Write, FileShare.None, 0);
        try
        {
            while (Measure(disk) - _block.Length >= plan.LeftFreeBytes) file.Write(_block);
        }
        catch (IOException) when (Measure(disk) < _block.Length)
        {
            // The node has taken the rest since the measurement.
        }
    }

    /// <summary>Looks one block ahead, because a node may see the next write before this program does.</summary>
    private long Measure(SmallDisk disk)
    {
        var freeBytes = disk.FreeBytes;
        if (freeBytes - _block.Length < plan.ReserveBytes / 4) Volatile.Write(ref _lastStarvedAt, Stopwatch.GetTimestamp());
        return freeBytes;
    }
}
