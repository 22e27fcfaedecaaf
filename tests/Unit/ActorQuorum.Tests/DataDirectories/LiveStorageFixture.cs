using System.Collections.Immutable;
using ActorQuorum.Core.Raft.Log;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Live;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>Drives a node's storage across restarts and tracks which entries were flushed. Each entry puts a different key.</summary>
internal sealed class LiveStorageFixture
{
    public const string Home = "data";
    public const int SegmentBytes = 700;
    private long _term = 1;
    private long _lastIndex;
    private long _flushedIndex;
    private long _maxSnapshot;
    private long _receivedIndex;

    public LiveStorageFixture(SimulatedDisk disk)
    {
        Disk = disk;
        Start();
        Persist(new PersistRequest(0, new HardState(1, new MemberId(7), true, []), 0, [], 0, 0, 0, []));
    }

    public LiveStorageFixture(SimulatedDisk disk, LiveStorageFixture before)
    {
        Disk = disk;
        (_term, _lastIndex, _flushedIndex, _receivedIndex) = (before._term, before._lastIndex, before._flushedIndex, before._receivedIndex);
    }

    public SimulatedDisk Disk { get; }

    public LiveStorage Storage { get; private set; } = null!;

    public KeyValueStore Machine { get; private set; } = null!;

    public DurableState Durable => Storage.Durable;

    public void Start()
    {
        Machine = new KeyValueStore();
        DataDirectory directory = DataDirectory.Open(Disk, Home, SnapshotFixture.ClusterId, new MemberId(0xA1), "n1", () => 0xABC);
        try
        {
            Storage = LiveStorage.Open(Disk, directory, new() { SegmentSizeBytes = SegmentBytes }, Machine);
        }
        catch
        {
            directory.Dispose();
            throw;
        }

        _lastIndex = Durable.Base.Index + Durable.Entries.Count;
        _term = Math.Max(_term, Durable.State.Term);
    }

    public bool TryStart()
    {
        try
        {
            Start();
            return true;
        }
        catch (IOException e) when (e is not StorageDamagedException)
        {
            return false;
        }
    }

    public void Crash(CrashMode mode = CrashMode.LoseUnsynced)
    {
        Storage?.Log.Dispose();
        Storage?.Dispose();
        Disk.Crash(mode);
    }

    public void Write(int entries)
    {
        var builder = ImmutableArray.CreateBuilder<Entry>();
        for (int i = 0; i < entries; i++)
            builder.Add(EntryAt(_lastIndex + 1 + i));
        Persist(new PersistRequest(0, null, 0, builder.ToImmutable(), _lastIndex + entries, 0, 0, []));
        _lastIndex += entries;
        _flushedIndex = _lastIndex;
        foreach (Entry entry in builder)
            Machine.Apply(entry.Index, entry.Payload);
    }

    public void TakeSnapshot()
    {
        SnapshotFixture.Take(Storage.Snapshots!, SnapshotFixture.Head(_lastIndex, _term), Machine);
        _maxSnapshot = _lastIndex;
        Storage.Snapshots!.DeleteOlder();
    }

    public void Compact(int trailing)
    {
        Persist(new PersistRequest(0, null, 0, [], _lastIndex, 0, 0, [])
        {
            Base = new LogBase(_maxSnapshot - trailing, _term, IsReset: false),
        });
        Storage.Log.TakeTrimJob()?.Invoke();
    }

    /// <summary>
    /// Installs a snapshot from a leader. If <paramref name="isReset"/> is false, resetting the log is left to the next startup.
    /// </summary>
    public void Receive(long index, bool isReset)
    {
        var leader = new KeyValueStore();
        for (long at = 1; at <= index; at++)
            leader.Apply(at, EntryAt(at).Payload);
        SnapshotFixture.Take(Storage.Snapshots!, SnapshotFixture.Head(index, 3), leader);
        _receivedIndex = _flushedIndex = index;
        if (!isReset)
            return;
        _term = 3;
        Persist(new PersistRequest(0, new HardState(3, MemberId.None, true, []), 0, [], index, 0, 0, [])
        {
            Base = new LogBase(index, 3, IsReset: true),
        });
        _lastIndex = index;
        Machine = leader;
        Storage.Snapshots!.DeleteOlder();
        Storage.Log.TakeTrimJob()?.Invoke();
    }

    public void CheckNothingIsLost(string context)
    {
        long snapshot = Durable.Snapshot.Index;
        long last = Durable.Base.Index + Durable.Entries.Count;
        last.ShouldBeGreaterThanOrEqualTo(_flushedIndex, context);
        snapshot.ShouldBeGreaterThanOrEqualTo(Durable.Base.Index, context);
        foreach (Entry entry in Durable.Entries.Where(entry => entry.Index > snapshot))
            Machine.Apply(entry.Index, entry.Payload);
        var model = new KeyValueStore();
        for (long at = 1; at <= last; at++)
            model.Apply(at, EntryAt(at).Payload);
        SnapshotFixture.Digest(Machine).ShouldBe(SnapshotFixture.Digest(model), context);
        if (_receivedIndex > 0)
            Durable.State.Term.ShouldBe(3, context);
    }

    private Entry EntryAt(long index) => new(index, _term, EntryKind.Command, SnapshotFixture.Put($"key{index}", $"value{index}"));

    private void Persist(PersistRequest persist)
    {
        Storage.Log.Write([persist]);
        Storage.Log.Flush();
    }
}
