using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Durability.Values;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.Searches.Commands;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Captures;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Durability;
using ActorQuorum.Tests.IndexFiles;
using ActorQuorum.Tests.Searches;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Searches.States;

/// <summary>
/// A follower that lags, differs or has a damaged value installs the leader's state, in each of the three ways. The result must be exact
/// and durable, and must not need a second copy of what the follower has.
/// </summary>
internal sealed class InstallSearch(Random random)
{
    private const int InlineBytes = 64;
    private const int MaxValueBytes = 400;

    private readonly KeyValueStore _leader = new();
    private readonly ValueRig _rig = new();
    private readonly bool _differs = random.OneIn(3);
    private List<KeyVersion> _known = [];

    private List<KeyVersion> Versions => [.. _rig.Store.View.Keys.Versions()];

    [SearchKind("installs", seeds: 4)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        for (var round = 0; round < 30; round++) new InstallSearch(random).Run();
    }

    private void Run()
    {
        _leader.RaiseLevel(1, random.OneIn(5) ? FeatureLevel.ValueFiles - random.Next(2) : FeatureLevel.Current);
        _leader.Apply(1, LeaseRequests.Grant(1, 60));
        _rig.Store.Install(_leader);
        for (var left = random.Next(40); left > 0; left--) Write(reachesFollower: true);
        for (var left = random.Next(20); left > 0; left--) Write(reachesFollower: false);
        if (random.OneIn(2)) _leader.Apply(1, StoredText.Compact(_leader.Revision - random.Next(3)));
        _rig.Values.New.WriteAll();
        _rig.Values.Writer.Seal();
        _known = Versions;
        random.Pick<Action>(RestoreDirectly, CopyAndRestore, _leader.Level == FeatureLevel.Current ? ImportKeys : CopyAndRestore)();
        _rig.Digest.ShouldBe(ContentDigest.Compute(_leader.View));
        _rig.Disk.HasUnflushedBytes(ValueRig.ValueDirectory).ShouldBeFalse();
        Assert.DoesNotContain(_rig.Values.Files.All, file => file.State == ValueFileState.Open);
        Assert.DoesNotContain(Versions, version => (version.ValueLength > InlineBytes) != (version.Reference is not null));
        Versions.Count.ShouldBe(StoreHelpers.Restore(StateStream.Of(_leader)).View.Keys.Versions().Count());
        using var own = _rig.Store.Files.CaptureOwn();
        own.AllowsReferences.ShouldBe(_rig.Store.Index.HasFiles || (_leader.Level >= FeatureLevel.ValueFiles && _rig.UsedBytes > 0));
    }

    private void Write(bool reachesFollower)
    {
        var key = ValueRig.Text($"{random.Next(25)}", 150);
        var value = ValueRig.Text($"{random.Next()}", random.Pick(10, InlineBytes, InlineBytes + 1, MaxValueBytes));
        var command = random.OneIn(8) ? StoredText.Delete(key) : StoredText.Put(key, value);
        _leader.Apply(1, command);
        if (_differs && random.OneIn(4)) command = random.OneIn(2) ? StoredText.Put(key, value, 1) : StoredText.Put(key, "!" + value[1..]);
        if (reachesFollower) _rig.Apply(command);
    }

    /// <summary>On a full disk, a running node keeps its state. A starting one keeps the values in memory until there is room.</summary>
    private void RestoreDirectly()
    {
        var isStarting = random.OneIn(2);
        var isFull = random.OneIn(2);
        var capacityBytes = _rig.Disk.CapacityBytes;
        var before = (_rig.Files.Writes, _rig.Files.WrittenBytes);
        if (isFull) _leader.Apply(1, StoredText.Put("new", ValueRig.Text("new", MaxValueBytes)));
        if (isFull) _rig.Disk.CapacityBytes = _rig.Disk.UsedBytes;
        var restore = _rig.Store.BeginRestore(isStarting ? null : _rig.Store.View);
        var error = Record.Exception(() => restore.Read(StateStream.Of(_leader)));
        (error?.GetType()).ShouldBe(isFull && !isStarting ? typeof(DiskFullException) : null);
        _rig.Disk.CapacityBytes = capacityBytes;
        if (error is null) restore.Install();
        else _rig.Store.Install(_leader);
        restore.Release();
        var writtenBytes = _rig.Files.WrittenBytes - before.WrittenBytes;
        writtenBytes.ShouldBeLessThanOrEqualTo((_rig.Files.Writes - before.Writes) * (_rig.Values.Options.BatchBytes + MaxValueBytes));
        writtenBytes.ShouldBeLessThanOrEqualTo(_rig.UsedBytes);
        if (!isFull) return;
        _rig.Publish();
        _rig.Values.New.WriteAll();
        _rig.Values.Writer.Seal();
    }

    private void CopyAndRestore()
    {
        const string Path = "data/transfer";
        var length = SnapshotRig.Write(_rig.Disk, Path, SnapshotRig.Head(1), _leader, blockBytes: 2000);
        if (random.OneIn(4))
        {
            var at = length - 1 - random.Next(32);
            var abandoned = new ValueCopier(_rig.Values, _ => { });
            _rig.Disk.FlipBit(Path, at);
            Assert.Throws<SnapshotDamagedException>(() => Copy(Path, abandoned));
            _rig.Disk.FlipBit(Path, at);
            abandoned.Abandon();
        }

        var hasReferences = _leader.Level >= FeatureLevel.ValueFiles;
        var isIntact = hasReferences && !DamageSome() && !_differs;
        var before = _rig.Files.WrittenBytes;
        var values = new ValueCopier(_rig.Values, _ => { });
        var (import, copy, steps) = Copy(Path, values);
        import.HasReferences.ShouldBe(hasReferences);
        var restore = _rig.Store.BeginRestore(_rig.Store.View);
        restore.Read(hasReferences ? new ReferenceReader(copy, _rig.Values) : copy);
        restore.Install();
        restore.Release();
        values.Release();
        steps.ShouldBeGreaterThan(hasReferences ? Versions.Count : 0, "the copy must be flushed in steps");
        if (!isIntact) return;
        CheckOnlyNewValuesWritten(before);
        CheckMemory(import.RestoreBytes);
    }

    private (SnapshotImport Import, StateStream Copy, int Steps) Copy(string path, ValueCopier values)
    {
        using var reader = new SnapshotReader(_rig.Disk.OpenRead(path), path, withHash: true);
        var import = new SnapshotImport(reader, StateHead.Read(reader), _rig.Store.View.Index, values, InlineBytes);
        var copy = new StateStream();
        var steps = 0;
        import.CopyTo(copy, () => steps++);
        return (import, copy, steps);
    }

    /// <summary>A node decides by this estimate whether both states fit into its heap.</summary>
    private void CheckMemory(long estimatedBytes)
    {
        var added = Versions.Except(_known).ToList();
        var keyBytes = added.Select(version => version.Key).Except(_known.Select(version => version.Key)).Sum(key => key.Length);
        var contentBytes = keyBytes + added.Where(version => version.Reference is null).Sum(version => version.ValueLength);
        (estimatedBytes - contentBytes).ShouldBeInRange(
            (50 * Versions.Count) + (110 * added.Count), (70 * Versions.Count) + (140 * added.Count));
    }

    private void ImportKeys()
    {
        var isIntact = !DamageSome() && !_differs;
        var before = _rig.Files.WrittenBytes;
        _rig.Import(StateStream.Of(_leader));
        if (isIntact) CheckOnlyNewValuesWritten(before);
    }

    private void CheckOnlyNewValuesWritten(long before)
    {
        var added = Versions.Where(version => version.ValueLength > InlineBytes && !_known.Exists(version.IsSame));

        // The values of a key that the follower has deleted may be written again.
        var deleted = Versions.Where(version => _known.Find(old => old.HasKey(version.Key)) is { IsLive: false });
        (_rig.Files.WrittenBytes - before).ShouldBeLessThanOrEqualTo(added.Concat(deleted).Sum(version => version.ValueLength));
    }

    private bool DamageSome()
    {
        if (!random.OneIn(3)) return false;
        foreach (var location in _known.Select(version => version.Reference?.Location).OfType<long>().Where(_ => random.OneIn(3)))
            _rig.Disk.FlipBit(_rig.Values.Files.GetPath(ValueFiles.GetNumber(location)), (uint)location);
        return true;
    }
}
