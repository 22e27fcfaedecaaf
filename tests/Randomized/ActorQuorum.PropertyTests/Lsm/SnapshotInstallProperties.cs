using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm.SortedRuns;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Lsm;

/// <summary>
/// Installs a received snapshot over a similar or corrupt state. The result must equal the sender's state, must be durable, and must need
/// no second copy of the data that the node already has.
/// </summary>
internal sealed class SnapshotInstallProperties(Random random)
{
    private const int LargeBytes = 300;

    private readonly KeyValueStore _sender = new();
    private readonly ValueFixture _node = IndexFixture.Create();
    private int _newLargeValues;
    private int _newVersions;

    private List<ModelVersion> Sent => [.. _sender.View.Keys.Versions().Select(ModelVersion.Of)];

    [PropertyTest("snapshot-install", seeds: 6)]
    public static void An_installed_snapshot_is_exact_and_durable(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 20; round++)
        {
            var test = new SnapshotInstallProperties(random);
            test.Diverge();
            random.Pick<Action>(test.Rewrite, test.Rewrite, test.Restore, test.RestoreOnFullDisk, test.ImportKeys)();
        }
    }

    private void Diverge()
    {
        _sender.RaiseLevel(1, random.Pick(FeatureLevel.Initial, FeatureLevel.Current));
        _sender.Apply(2, LeaseRequests.Grant(7, 60));
        _node.Apply(LeaseRequests.Grant(7, 60));
        var count = random.Next(10, 120);
        var known = random.Pick(count, random.Next(1, count));
        var rarity = random.Pick(4, 1000);
        var keys = random.Pick(10, 1_000_000);
        for (var at = 0; at < count; at++)
        {
            var key = $"{random.Next(keys):000000}".PadRight(100, 'k');
            var value = ValueFixture.Text($"{at}", at == 0 ? LargeBytes : random.Pick(8, 64, LargeBytes));
            var differs = at >= known || random.OneIn(rarity);
            var lease = random.OneIn(rarity) ? 7 : 0;
            _sender.Apply(3 + at, StringCommands.Put(key, value, lease));
            if (at < known) _node.Put(key, differs ? ValueFixture.Text("other", value.Length) : value);
            if (at >= known) _newVersions++;
            if (differs && value.Length == LargeBytes) _newLargeValues++;
        }

        _node.Values.WriteBuffer.WriteAll();
        _node.Values.Writer.Seal();
    }

    private void Rewrite()
    {
        var hasIndexFiles = random.OneIn(5);
        if (hasIndexFiles) _node.Flush();
        var victims = _node.Store.View.Keys.Versions().Where(one => one.Reference is not null && random.OneIn(9)).ToList();
        foreach (var location in victims.Select(one => one.Reference!.Value.Location))
            _node.Disk.FlipBit(_node.Values.Files.GetPath(ValueFiles.GetNumber(location)), (uint)location);
        if (hasIndexFiles) DamageIndex();
        var sizeBytes = SnapshotFixture.Write(_node.Disk, "data/transfer", SnapshotFixture.Head(9), _sender);
        var before = _node.FileBytes;
        var target = new StateStream();
        var import = Copy(target, new(_node.Values, _ => { }));
        _node.Disk.HasUnflushedBytes(ValueFixture.ValueDirectory).ShouldBeFalse("all files must be flushed");
        if (!hasIndexFiles) (_node.FileBytes - before).ShouldBeLessThanOrEqualTo((_newLargeValues + victims.Count) * LargeBytes);

        // The estimate decides whether the node can load the state without a restart.
        import.RestoreBytes.ShouldBeGreaterThanOrEqualTo(170 * (hasIndexFiles ? Sent.Count : _newVersions));
        var canShareAll = !hasIndexFiles && _newVersions == 0 && Sent.Count == _sender.View.Keys.Live;
        if (canShareAll) import.RestoreBytes.ShouldBeLessThan(100 * Sent.Count);

        var plain = new StateStream();
        Copy(plain, values: null);
        Check.Equal(StateStream.Of(_sender).Bytes, plain.Bytes);
        before = _node.FileBytes;
        var old = _node.Store.View;
        Install(new ReferenceReader(target, _node.Values), old);
        if (!hasIndexFiles && victims.Count == 0) CheckSharing(old);
        _node.FileBytes.ShouldBe(before);

        Copy(new(), values: null).HasReferences.ShouldBeFalse();
        _node.Disk.FlipBit("data/transfer", sizeBytes - random.Next(1, 60));
        Should.Throw<SnapshotDamagedException>(() => Copy(new(), values: null));
    }

    private SnapshotImport Copy(StateStream target, ValueCopier? values)
    {
        const string Path = "data/transfer";
        using var reader = new SnapshotReader(_node.Disk.OpenRead(Path), Path, withHash: true);
        var import = new SnapshotImport(reader, StateHeader.Read(reader), _node.Store.View.Index, values, _node.Values.Options.InlineBytes);
        var steps = 0;
        import.CopyTo(target, () => steps++);
        steps.ShouldBeGreaterThanOrEqualTo(import.HasReferences ? Sent.Count : 1, "the caller flushes between the steps");
        return import;
    }

    private void Restore()
    {
        var old = _node.Store.View;
        var written = _node.Disk.WrittenBytes;
        _node.Disk.LosesPowerAt = _ =>
        {
            (_node.Disk.WrittenBytes - written).ShouldBeLessThan(_node.Values.Options.BatchBytes + LargeBytes, "values wait in memory");
            written = _node.Disk.WrittenBytes;
            return false;
        };
        Install(StateStream.Of(_sender), _node.Store.View);
        _node.Disk.HasUnflushedBytes(ValueFixture.ValueDirectory).ShouldBeFalse("all files must be flushed");
        _node.Values.Files.All.Select(file => file.State).Except([ValueFileState.Sealed]).ShouldBeEmpty();
        CheckPlaces();
        CheckSharing(old);

        _sender.Apply(999, StringCommands.Compact(_sender.Revision));
        var compacted = _node.Store.BeginRestore(_node.Store.View);
        compacted.Read(StateStream.Of(_sender));
        compacted.Install();
        _node.Store.View.Keys.Versions().Count().ShouldBe(_sender.View.Keys.Live);
    }

    /// <summary>A running node keeps its old state. A starting one keeps the values in memory until there is room.</summary>
    private void RestoreOnFullDisk()
    {
        _node.Disk.CapacityBytes = _node.Disk.UsedBytes + random.Next(LargeBytes);
        if (_newLargeValues > 0) Should.Throw<DiskFullException>(() => Install(StateStream.Of(_sender), _node.Store.View));
        Install(StateStream.Of(_sender), current: null);
        _node.Disk.CapacityBytes = long.MaxValue;
        _node.Values.WriteBuffer.WriteAll();
        CheckPlaces();
    }

    private void CheckSharing(KeyValueView old)
    {
        var known = old.Keys.Versions().ToDictionary(ModelVersion.Of);
        foreach (var live in _node.Store.View.Keys.Scan(ModelRange.All.Interval))
        {
            if (live.Older is null && known.TryGetValue(ModelVersion.Of(live), out var same))
                live.ShouldBeSameAs(same, "both states must fit into memory");
        }
    }

    private void CheckPlaces() =>
        _node.Store.View.Keys.Versions().Where(one => one.Reference.HasValue != (one.ValueLength == LargeBytes))
            .Select(ModelVersion.Of).ShouldBeEmpty();

    private void Install(ISnapshotSource state, KeyValueView? current)
    {
        var restore = _node.Store.BeginRestore(current);
        restore.Read(state);
        restore.Install();
        restore.Release();
        _node.Publish();
        ModelReads.RequireSame(_node.Store.View.Keys.Versions().Select(ModelVersion.Of), Sent, "the restored state");
    }

    private void DamageIndex()
    {
        var file = random.Pick<SSTable>(_node.Store.View.Index.Older.Files);
        _node.Disk.FlipBit(_node.Values.Files.GetPath(file.File.Number), file.Metadata.Roots[0].Offset);
    }

    /// <summary>On a small disk, the node frees room only when it is asked. Values can take that room between two versions.</summary>
    private void ImportKeys()
    {
        _node.Flush();
        var isDamaged = random.OneIn(3);
        if (isDamaged) DamageIndex();
        var mayBegin = false;
        var mayComplete = false;
        var valueBytes = 0L;
        var values = new ValueCopier(_node.Values, bytes => valueBytes += bytes);
        var import = new IndexImport(_node.Values, values, StateHeader.Read(StateStream.Of(_sender)), earlier: null, _node.Store.View.Index)
        {
            EnsureFreeSpace = _ => mayBegin = mayComplete = true,
        };
        _node.Disk.LosesPowerAt = call =>
        {
            if (!call.EndsWith(ValueFiles.IndexSuffix, StringComparison.Ordinal)) return false;
            var completes = call.StartsWith("flush", StringComparison.Ordinal);
            (completes ? mayComplete : mayBegin).ShouldBeTrue($"no room was made to {call}");
            mayBegin = !completes;
            return false;
        };
        foreach (var version in Sent)
        {
            var hadRoom = mayBegin;
            var files = _node.Files.Flushes;
            import.Add(version.ToStored());
            if (hadRoom && files == _node.Files.Flushes) mayComplete.ShouldBeFalse("making room can discard files that are in use");
            mayComplete = false;
        }

        var runs = import.Complete().Runs;
        _node.Disk.HasUnflushedBytes(ValueFixture.ValueDirectory).ShouldBeFalse("all files must be flushed");
        ModelReads.RequireSame(runs.Versions().Select(ModelVersion.Of), Sent, "the imported keys");
        runs.Files.Max(file => file.Metadata.SizeBytes).ShouldBeLessThan(2 * _node.Values.IndexFileBytes);
        runs.Versions().Where(one => one.Reference.HasValue != (one.ValueLength == LargeBytes)).Select(ModelVersion.Of).ShouldBeEmpty();
        if (!isDamaged) valueBytes.ShouldBe(_newLargeValues * LargeBytes);
    }
}
