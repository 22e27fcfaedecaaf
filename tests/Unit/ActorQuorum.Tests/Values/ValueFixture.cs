using System.Text;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm.Merges;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.TestKit.Disk;

namespace ActorQuorum.Tests.Values;

/// <summary>A store with its values on a simulated disk. The test decides when values are written and space is reclaimed.</summary>
internal sealed class ValueFixture
{
    public const string ValueDirectory = "data/values";
    private const string SnapshotDirectory = "data/snapshots";

    private readonly ValueStoreOptions _options;
    private readonly ProcessorSet? _processors;

    public ValueFixture(ValueStoreOptions? options = null, ProcessorSet? processors = null, string countedSuffix = ".val")
    {
        (_options, _processors, Files) = (options ?? Options, processors, new(Disk, countedSuffix));
        Start();
    }

    /// <summary>Small files, and no cache.</summary>
    public static ValueStoreOptions Options { get; } = new() { BatchBytes = 1000, FileBytes = 16_000 };

    public SimulatedDisk Disk { get; } = new(1);

    public CountingFiles Files { get; }

    public MemoryBudget Memory { get; } = new(64 << 20);

    public List<string> Notes { get; } = [];

    public KeyValueStore Store { get; private set; } = null!;

    public ValueStore Values => Store.Values!;

    public SnapshotFiles Snapshots { get; private set; } = null!;

    public long Index { get; private set; } = 1;

    /// <summary>The bytes that commands have read on the applying thread.</summary>
    public long BytesReadWhileApplying { get; private set; }

    public int Forks { get; private set; }

    public long FileBytes => Disk.FilesUnder(ValueDirectory).Sum(file => (long)file.Length);

    public long UsedBytes => Store.View.Index.Sizes.DiskBytes;

    public string Digest => ContentDigest.Compute(Store.View);

    public static string Key(int number) => $"key{number:0000}";

    /// <summary>Returns a value that differs from the values of all other names.</summary>
    public static string Text(string name, int length = 1000) =>
        new StringBuilder().Insert(0, $"<{name}>", (length / (name.Length + 2)) + 1).ToString(0, length);

    /// <summary>Applies a command as a node does. Returns null if it is blocked by a damaged value.</summary>
    public CommandResult? Apply(ReadOnlyMemory<byte> command)
    {
        var result = Step(() => Store.Begin(++Index, command));
        for (; result is null && Store.Current is { BlockingValue: null, IndexFailure: null }; result = Step(Store.Continue))
        {
            Forks += Store.Current.BackgroundWork is null ? 0 : 1;
            Store.Current.BackgroundWork?.Invoke();
        }

        return result;
    }

    public void Put(string key, string value) => Apply(StringCommands.Put(key, value))!.Error.ShouldBeNull();

    /// <summary>Puts the first keys, or every few of them, and writes their values.</summary>
    public void Fill(int keys, int valueBytes = 1000, int every = 1)
    {
        for (var i = 0; i < keys; i += every) Put(Key(i), Text($"{i}@{Index}", valueBytes));
        Values.WriteBuffer.WriteAll();
    }

    public string? Get(string key) => StringCommands.ReadValue(Store.View.Query(StringCommands.Get(key)));

    public KeyVersion Find(string key) => Store.View.Index.FindLive(Encoding.UTF8.GetBytes(key)).ShouldNotBeNull();

    public void Compact() => Apply(StringCommands.Compact(Store.Revision))!.Error.ShouldBeNull();

    /// <summary>Flips a bit of a key's value on the disk. A second call repairs it.</summary>
    public void Damage(string key)
    {
        var location = Find(key).Reference!.Value.Location;
        Disk.FlipBit(Values.Files.GetPath(ValueFiles.GetNumber(location)), (uint)location);
    }

    /// <summary>Writes a snapshot of format 2, or of format 1 if it must contain the values.</summary>
    public SnapshotFile TakeSnapshot(bool hasReferences = true)
    {
        Values.WriteBuffer.WriteAll();
        Values.Writer.Flush();
        var head = SnapshotFixture.Head(Index) with { HasReferences = hasReferences };
        using var capture = Store.Files.CaptureOwn();
        using var writer = Snapshots.Begin(head);
        var references = hasReferences ? new ReferenceWriter(writer) : null;
        while (capture.WriteNext(references ?? (ISnapshotSink)writer, 1000)) writer.Flush();
        references?.Complete();
        writer.Complete();
        writer.Flush();
        var sizeBytes = writer.FileBytes;
        writer.Dispose();
        var snapshot = Snapshots.Commit(head, Snapshots.GetTempPath(Index), sizeBytes, references?.References);
        Snapshots.DeleteOlder();
        if (references is not null) capture.OnCommitted(references.References);
        return snapshot;
    }

    /// <summary>Runs a pass in small steps, and deletes the files that it has emptied.</summary>
    public ValueFileGcPass Reclaim(Action? betweenSteps = null, long mergesBelowBytes = 0)
    {
        var pass = new ValueFileGcPass(Values, mergesBelowBytes);
        for (; !pass.IsFinished; betweenSteps?.Invoke()) pass.Advance(() => Store.View.Index, budgetBytes: 500);
        TakeSnapshot();
        foreach (var file in Values.Files.All.Where(file => file.State == ValueFileState.Retired).ToList())
        {
            Snapshots.RefersTo(file.Number).ShouldBeFalse();
            Values.Files.Delete(file);
        }

        return pass;
    }

    /// <summary>Loses everything that was not flushed, and restores the newest snapshot.</summary>
    public void Restart()
    {
        Disk.Crash(CrashMode.LoseUnsynced);
        Start();
    }

    private void Start()
    {
        Store = new(processors: _processors, memory: Memory) { Values = new(Files, ValueDirectory, _options) };
        Snapshots = new(Files, SnapshotDirectory, SnapshotFixture.ClusterId, Values);
        if (Snapshots.Restore(() => Store.BeginRestore(), Notes) is null) Store.RaiseLevel(1, FeatureLevel.Current);
        Values.Files.DeleteUnopened();
        Store.NotifyPublished();
    }

    private CommandResult? Step(Func<CommandResult?> step)
    {
        var before = Files.ReadBytes;
        var result = step();
        BytesReadWhileApplying += Files.ReadBytes - before;
        _ = Store.View;
        Store.NotifyPublished();
        return result;
    }
}
