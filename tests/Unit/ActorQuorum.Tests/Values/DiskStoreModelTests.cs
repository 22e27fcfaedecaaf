using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Processors;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.StateMachine.Watches;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.StateMachine.Transactions;
using FsCheck;
using FsCheck.Fluent;
using Google.Protobuf;

namespace ActorQuorum.Tests.Values;

/// <summary>A store with its values or its keys on the disk behaves exactly like a store in memory.</summary>
public sealed class DiskStoreModelTests
{
    private const long Lease = 7;

    private static readonly ProcessorSet s_processors = new([KeyValuePair.Create<string, ProcessorHandler>("copy", Copy)]);
    private static readonly Gen<bool> s_coin = Gen.Elements(true, false);
    private static readonly Gen<ByteString> s_key = Keys.Few.Select(ByteString.CopyFrom);

    private static readonly Gen<PutRequest> s_put =
        from key in s_key
        from name in Gen.Choose(0, 1_000_000)
        from length in Gen.Elements(1, 20, 100, 100, 700, MemoryBudget.SmallBytes + 1)
        from keepsValue in Gen.Elements(false, false, false, true)
        from wantsPrevious in s_coin
        from lease in Gen.Elements(0, 0, 0, Lease)
        select new PutRequest
        {
            Key = key, Value = Txns.Bytes(keepsValue ? "" : ValueFixture.Text($"{name}", length)), IgnoreValue = keepsValue,
            PrevKv = wantsPrevious, Lease = lease,
        };

    private static readonly Gen<DeleteRangeRequest> s_delete =
        from key in s_key
        from end in Keys.RangeEnd
        from wantsPrevious in s_coin
        select new DeleteRangeRequest { Key = key, RangeEnd = ByteString.CopyFrom(end), PrevKv = wantsPrevious };

    private static readonly Gen<Step> s_request = Gen.Frequency(
        (30, s_put.Select(put => Write(CommandKind.Put, put))),
        (3, s_delete.Select(delete => Write(CommandKind.DeleteRange, delete))),
        (25, TxnScripts.Txn.Select(txn => Write(CommandKind.Txn, txn))),
        (2, Gen.Constant(Write(CommandKind.LeaseGrant, new LeaseGrantRequest { ID = Lease, TTL = 60 }))),
        (1, Gen.Constant(Write(CommandKind.LeaseRevoke, new LeaseRevokeRequest { ID = Lease }))),
        (4, Keys.Few.Select(key => new Step($"copy {Convert.ToHexString(key)}", pair => pair.Process(key)))),
        (25, Ranges.Any.Select(range => new Step($"{range}", pair => pair.Query(range)))),
        (3, Gen.Choose(0, 30).Select(kept => new Step($"keep {kept}", pair => pair.Compact(kept)))),
                (3, Gen.Constant(new Step("watch", pair => pair.Watch([0], [0])))),
        (3, from key in Keys.Few from end in Keys.RangeEnd select new Step("watch a range", pair => pair.Watch(key, end))),

        (25, Gen.Constant(new Step("write", pair => pair.Disk.Values.WriteBuffer.WriteAll()))));

    private static readonly Gen<Step> s_indexStep = Gen.Frequency(
        (120, s_request),
        (2, Gen.Constant(new Step("seal", pair => pair.Disk.Store.Files.SealIndex()))),
        (6, Gen.Constant(new Step("flush", pair => pair.Flush()))),
        (4, from first in Gen.Choose(0, 2)
            from count in Gen.Choose(1, 5)
            from moves in s_coin
                        from steps in Gen.Elements(1, 2, int.MaxValue)
            select new Step($"merge {first} {count} {moves} {steps}", pair => pair.Merge(first, count, moves, steps))),
        (3, Gen.Constant(new Step("step", pair => pair.ContinueMerges()))),
        (1, Gen.Constant(new Step("compact past", pair => pair.CompactPast()))),

        (1, Gen.Constant(new Step("reopen", pair => pair.Reopen()))),
        (2, s_coin.Select(isWhole => new Step($"transfer {isWhole}", pair => pair.Transfer(isWhole)))));

    private static readonly Gen<Step> s_step = Gen.Frequency(
        (120, s_request),
        (2, Gen.Constant(new Step("reclaim", pair => pair.Reclaim()))),
        (2, s_coin.Select(hasReferences => new Step($"restart {hasReferences}", pair => pair.Restart(hasReferences)))),
        (1, Gen.Constant(new Step("install", pair => pair.Install()))));

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(0, 0)]
    [InlineData(4000, 0)]
    [InlineData(4000, 64)]
    [Trait("Length", "long")]
    public void Results_and_digests_are_the_same_as_in_memory(
        int cacheBytes, int inlineBytes, ulong firstSeed = FixedCases.Seed)
    {
        var (forks, movedBytes) = (0, 0L);
        Prop.ForAll(Gen.ArrayOf(s_step, 300).ToArbitrary(), script =>
        {
            var pair = new Pair(new(ValueFixture.Options with { CacheBytes = cacheBytes, InlineBytes = inlineBytes }, s_processors));
            foreach (var step in script) step.Run(pair);
            pair.CheckState();
            pair.CheckValuesAreWritten(inlineBytes);
            pair.Disk.Memory.ReservedBytes.ShouldBe(0);
            pair.Disk.Values.RepairQueue.Count.ShouldBe(0);
            (forks, movedBytes) = (forks + pair.Disk.Forks, movedBytes + pair.MovedBytes);
        }).Check(FixedCases.From(firstSeed).WithMaxTest(5));
        Math.Min(forks, movedBytes).ShouldBeGreaterThan(0, "the scripts miss the cache and move values");
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(0, 100, 16, 600)]
    [InlineData(0, 8, 16, 600)]
    [InlineData(4000, 600, 100, 4000)]
    [InlineData(1 << 20, 1 << 20, 2048, 16_000)]

    [Trait("Length", "long")]
    public void Index_files_change_no_result_digest_or_size(
        int cacheBytes, int memoryBytes, int blockBytes, int segmentBytes, ulong firstSeed = FixedCases.Seed)
    {
        var options = ValueFixture.Options with
        {
            CacheBytes = cacheBytes, IndexMemoryBytes = memoryBytes, BlockBytes = blockBytes, FileBytes = segmentBytes,
        };
        var (forks, movedBytes, steps) = (0, 0L, 0);

        Prop.ForAll(Gen.ArrayOf(s_indexStep, 400).ToArbitrary(), script =>
        {
            var pair = new Pair(new(options, s_processors, countedSuffix: ""));
            foreach (var step in script) step.Run(pair);
            pair.Reopen();
            steps += pair.Steps;
            pair.Disk.Memory.ReservedBytes.ShouldBe(0);
            (forks, movedBytes) = (forks + pair.Disk.Forks, movedBytes + pair.MovedBytes);
        }).Check(FixedCases.From(firstSeed).WithMaxTest(4));
        if (segmentBytes < 1000) steps.ShouldBeGreaterThan(0, "the scripts interrupt merges");

        Math.Min(forks, movedBytes).ShouldBeGreaterThan(0, "the scripts miss the cache and move values");
    }

    private static Step Write(CommandKind kind, IMessage request) =>
        new($"{kind} of {request.CalculateSize()} bytes", pair => pair.Write(Command.Encode(kind, request)));

    private static Bytes Copy(ProcessorTransaction store, Bytes key)
    {
        store.Put("copy", store.Get(key) ?? "missing");
        return store.Range(StoreRange.From(key), limit: 3) is [.., var last] ? last.Value : default;
    }

    private sealed record Step(string Name, Action<Pair> Run)
    {
        public override string ToString() => Name;
    }

    private sealed class Pair
    {
        private readonly KeyValueStore _memory = new(processors: s_processors);

        public Pair(ValueFixture disk)
        {
            Disk = disk;
            _memory.RaiseLevel(1, FeatureLevel.Current);
        }

        public ValueFixture Disk { get; }

        public long MovedBytes { get; private set; }

        /// <summary>How often a merge was found unfinished.</summary>
        public int Steps { get; private set; }

        public void Write(ReadOnlyMemory<byte> command)
        {
            var before = Disk.BytesReadWhileApplying;
            Apply(command);
            Disk.BytesReadWhileApplying.ShouldBe(before, "only a processor may read the disk on the applying thread");
        }

        public void Process(byte[] key) => Apply(ProcessFields.Encode("copy", key));

        public void Compact(int kept) => Write(StringCommands.Compact(_memory.Revision - kept));

        public void Query(RangeRequest range)
        {
            var query = Command.Encode(CommandKind.Range, range);
            Format(Disk.Store.View.Query(query)).ShouldBe(Format(_memory.View.Query(query)));
        }

        public void Watch(byte[] key, byte[] end) => ReadChanges(Disk.Store, key, end).ShouldBe(ReadChanges(_memory, key, end));

        public void Reclaim()
        {
            MovedBytes += Disk.Reclaim().MovedBytes;
            CheckState();
        }

        public void Restart(bool hasReferences)
        {
            // A snapshot without references does not replace another one with the same index.
            Write(StringCommands.Put("restart", "now"));
            Disk.TakeSnapshot(hasReferences);
            Disk.Restart();
            CheckState();
        }

        public void Install()
        {
            var restore = Disk.Store.BeginRestore(Disk.Store.View);
            restore.Read(StateStream.Of(_memory));
            restore.Install();
            restore.Release();
            CheckState();
        }

        public void Flush()
        {
            if (Disk.Flush().References!.Keys is null) return;

            // The size depends only on the content, so a store that has just imported it has the same.
            var fresh = IndexFixture.Create();
            fresh.Import(StateStream.Of(_memory));
            Disk.Measure().ShouldBe(fresh.Store.View.Index.Sizes);
            CheckState();
        }

        public void Merge(int first, int count, bool movesValues, int steps)
        {
            MovedBytes += Disk.Merge(first, count, movesValues, steps);
            CheckState();
        }

        public void ContinueMerges()
        {
            Steps += Disk.Plan().Unfinished.Count();
            Disk.ContinueMerges(steps: 1);
            CheckState();
        }

        public void CompactPast() => Write(Command.Encode(CommandKind.CompactPast, new CompactionRequest { Revision = _memory.Compacted }));

        public void Reopen()
        {
            Disk.Flush();
            Disk.Restart();
            CheckState();
        }

        public void Transfer(bool isWhole)
        {
            var known = (Disk.Snapshots.Newest?.References?.Keys as SSTableManifest)?.Header.Revision;
            var sender = IndexFixture.Create();
            sender.Import(StateStream.Of(_memory));
            var file = (ExpandedSnapshot)sender.Snapshots.Open(sender.Flush());
            file.Since = !isWhole && known >= _memory.Compacted ? known : 0;
            using var reader = new SnapshotReader(file, "transfer", withHash: true);
            Disk.Import(reader);
            reader.Finish();
            CheckState();
        }

        public void CheckState()
        {
            Format(Disk.Store.View.Query(LeaseRequests.Keys(Lease))).ShouldBe(Format(_memory.View.Query(LeaseRequests.Keys(Lease))));
            Disk.Digest.ShouldBe(ContentDigest.Compute(_memory.View));
            StateStream.Of(Disk.Store).Bytes.AsSpan().SequenceEqual(StateStream.Of(_memory).Bytes).ShouldBeTrue();
        }

        public void CheckValuesAreWritten(int inlineBytes)
        {
            Disk.Values.WriteBuffer.WriteAll();
            var diskBytes = 0L;
            foreach (var slot in Disk.Store.View.Index.All())
            {
                for (var version = slot.Newest; version is not null; version = version.Older)
                {
                    version.Reference.HasValue.ShouldBe(version.ValueLength > inlineBytes);
                    diskBytes += version.Reference?.Length ?? 0;
                }
            }

            Disk.UsedBytes.ShouldBe(diskBytes);
        }

        private static (int, string?, long, string) Format(CommandResult result) =>
            (result.Code, result.Error, result.Revision, Convert.ToBase64String(result.Payload.Span));

        private static List<string> ReadChanges(KeyValueStore store, byte[] key, byte[] end)
        {
            using var watch = store.Watches.Open(new(Keys.Interval(key, end)), Math.Max(1, store.Compacted), static () => { });
            List<KeyVersion> changes = [];
            while (watch.Read(changes, int.MaxValue, long.MaxValue) is not WatchState.UpToDate and var state)
                state.ShouldBe(WatchState.Behind);

            // At the compacted revision, only a key's last event is promised (docs/reference/etcd-api.md).
            for (var i = changes.Count - 1; i > 0; i--)
                if (changes[i].ModRevision == store.Compacted && changes[i].Key.SequenceEqual(changes[i - 1].Key))
                    changes.RemoveAt(i - 1);

            return changes.ConvertAll(change => $"{Describe(change)} after {Describe(watch.GetPrevious(change))}");

            static string Describe(KeyVersion? version) => version is null
                ? "nothing"
                : $"{Convert.ToHexString(version.Key)}@{version.ModRevision}={Convert.ToBase64String(version.Value.Span)}";
        }

        private void Apply(ReadOnlyMemory<byte> command) =>
            Format(Disk.Apply(command)!).ShouldBe(Format(_memory.Apply(Disk.Index, command)));
    }
}
