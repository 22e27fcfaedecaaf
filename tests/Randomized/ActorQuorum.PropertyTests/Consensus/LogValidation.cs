using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Core.Tests.Harness;
using ActorQuorum.Durability.Wal;
using ActorQuorum.Platform.Files;
using ActorQuorum.Tests.Models;

namespace ActorQuorum.PropertyTests.Consensus;

/// <summary>
/// Compares the write-ahead log with a list over a random history, and ends each history with a write, a file or a failure that the log
/// must reject.
/// </summary>
internal sealed class LogValidation(LogHistory history, Random random)
{
    private WriteAheadLog Log => history.Log;

    [PropertyTest("wal-validation", seeds: 12)]
    public static void The_log_matches_a_list_and_rejects_invalid_writes_and_files(ulong seed)
    {
        var random = new Random((int)seed);
        for (var run = 0; run < 150; run++)
        {
            using var history = new LogHistory(random);
            history.Execute();
            new LogValidation(history, random).End();
        }
    }

    private void End()
    {
        Action forge = new RecordForger(history, random).ForgeRecords;
        random.Pick<Action>(RefuseWrite, RefuseWrite, FailFlush, LoseSegment, forge, forge, MixFiles, DamageMarked)();
    }

    private void RefuseWrite()
    {
        history.ConfirmBase();
        var wrong = random.OneIn(2) ? history.PickContradiction() : random.Pick<PersistRequest>(
            history.CreateAppend(history.Last + 1, history.State.Term, LogHistory.MaxCommandBytes + 1),
            history.Nothing with { LastIndex = history.Last + 1 },
            history.Nothing with { State = history.State with { Founding = CoreCluster.View(17) } },
            history.Nothing with { Base = new(history.Base.Index - 1, history.Base.Term, IsReset: false) });
        Assert.Throws<InvalidOperationException>(() => Log.Write([wrong]));
        CheckUnusable();
        history.Reopen();
    }

    private void FailFlush()
    {
        Log.Write([history.CreateAppend(history.Last + 1, history.State.Term)]);
        history.Disk.FailNextFlush();
        Assert.ThrowsAny<IOException>(random.Pick<Action>(Log.Flush, Log.WriteSyncMark, Log.Close));
        CheckUnusable();
    }

    private void CheckUnusable()
    {
        Assert.ThrowsAny<IOException>(random.Pick<Action>(Log.Flush, Log.WriteSyncMark, Log.Close, () => Log.Write([])));
        Log.TakeTrimJob().ShouldBeNull();
    }

    private void LoseSegment()
    {
        Log.ThrowIfLost();
        if (random.OneIn(2)) history.Disk.Unlink(history.Segments[^1]);
        else Check.Equal((history.State, history.Last), Log.Abandon(new("other", FileChange.Missing)));
        Assert.Throws<FileLostException>(random.Pick<Action>(Log.ThrowIfLost, Log.WriteSyncMark, Log.Close, history.ConfirmBase));
        Log.Dispose();
        Log.ThrowIfLost();
        Assert.Throws<ObjectDisposedException>(Log.Flush);
    }

    /// <summary>Damage before a mark is not a torn write.</summary>
    private void DamageMarked()
    {
        if (random.OneIn(2)) Log.WriteSyncMark();
        Log.Write([history.CreateAppend(history.Last + 1, history.State.Term)]);
        var end = Log.SizeBytes - Log.ClosedSegments.Sum(segment => segment.SizeBytes);
        random.Pick<Action>(Log.WriteSyncMark, Log.Close)();
        history.Disk.FlipBit(history.Segments[^1], end - random.Next(1, 32), random.Next(8));
        Assert.Throws<StorageDamagedException>(() => Log.Read(0, history.Last + 1, history.Last + 1, 99));
        Assert.Throws<StorageDamagedException>(history.Reopen);
    }

    private void MixFiles()
    {
        Log.Close();
        var other = random.Pick<WriteAheadLogOptions>(
            history.Options with { ClusterId = 9 }, history.Options with { Member = new(9) }, history.Options with { Incarnation = 9 });
        Assert.Throws<DataDirectoryException>(() => WriteAheadLog.Open(history.Disk, LogHistory.Folder, other, out _));
        var stray = Path.Combine(
            LogHistory.Folder, random.Pick("0000000000000000.wal", "0000000000000999.bak", "00000000000009999.wal", "9.wal", "a.tmp"));
        history.Disk.Open(stray, create: true).Dispose();
        history.Reopen();
        Check.Equal(Path.GetExtension(stray) != ".tmp", history.Disk.Paths.Contains(stray));
    }
}
