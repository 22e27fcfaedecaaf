using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.IndexFiles;

/// <summary>The reads and the memory of requests on index files. Nothing is cached.</summary>
[Trait("Kind", "gate")]
public sealed class IndexCostTests
{
    private const int Keys = 8000;
    private const int MemoryBytes = 50_000;
    private const long Lease = -5;

    private readonly ValueRig _rig = IndexRig.Create(MemoryBytes, segmentBytes: 16 << 20);
    private readonly long _fileBytes;

    public IndexCostTests()
    {
        _rig.Apply(LeaseRequests.Grant(Lease, 60));
        for (var i = 0; i < Keys; i++) _rig.Apply(StoredText.Put(ValueRig.Key(i), "v", i % 2 * Lease));
        _rig.Flush();
        _fileBytes = _rig.Store.View.Index.Older.FileBytes;
    }

    [Fact]
    public void A_restart_reads_no_keys()
    {
        _rig.Snapshots.Newest!.SizeBytes.ShouldBeLessThan(_fileBytes / 50);
        _rig.CountReadBytes(_rig.Restart).ShouldBe(0);
        _rig.Get(ValueRig.Key(77)).ShouldBe("v");
    }

    [Fact]
    public void A_range_that_no_file_has_is_searched_in_the_files_only_once()
    {
        var prefix = ValueRig.Key(4000) + "/";
        var keys = new KeyInterval(Encoding.UTF8.GetBytes(prefix), Encoding.UTF8.GetBytes(prefix + "z"));
        _rig.Apply(StoredText.Put(prefix + "a", "old"));
        var before = _rig.Store.View.Index;
        _rig.CountReadBytes(() => before.Count(keys).ShouldBe(1)).ShouldBePositive();
        _rig.Apply(StoredText.Put(prefix + "a", "new"));
        _rig.Apply(StoredText.Put(prefix + "b", "new"));

        _rig.CountReadBytes(() => List(_rig.Store.View.Index).ShouldBe(["new", "new"])).ShouldBe(0);
        List(before).ShouldBe(["old"]);

        List<string> List(KeyIndexRoot root)
        {
            List<string> values = [];
            foreach (var slot in root.Scan(keys)) values.Add(Encoding.UTF8.GetString(slot.Newest.Value.Span));
            root.Count(keys).ShouldBe(values.Count);
            return values;
        }
    }

    [Fact]
    public void A_page_is_counted_without_reading_its_range_also_at_an_old_revision()
    {
        var revision = _rig.Store.Revision;
        _rig.Apply(StoredText.Delete(ValueRig.Key(5000)));

        _rig.CountReadBytes(() => ReadPage().Count.ShouldBe(Keys - 1)).ShouldBeLessThan(_fileBytes / 50);
        _rig.CountReadBytes(() => ReadPage(revision).Count.ShouldBe(Keys)).ShouldBeLessThan(_fileBytes / 50);
    }

    [Fact]
    public void A_short_range_is_read_in_one_pass_without_a_count()
    {
        var range = Command.Encode(CommandKind.Range, Txns.Get(ValueRig.Key(4000), ValueRig.Key(4010)).RequestRange);
        var keys = new KeyInterval(Encoding.UTF8.GetBytes(ValueRig.Key(4000)), Encoding.UTF8.GetBytes(ValueRig.Key(4010)));
        var scanBytes = _rig.CountReadBytes(() =>
        {
            foreach (var slot in _rig.Store.View.Index.Scan(keys)) slot.Key.ShouldNotBeEmpty();
        });

        _rig.CountReadBytes(() => _rig.Store.View.Query(range).Error.ShouldBeNull()).ShouldBe(scanBytes);
    }

    [Fact]
    public void A_search_for_a_new_key_rarely_reads_a_leaf()
    {
        (CountReads("") - CountReads("+")).ShouldBeGreaterThan(950);

        int CountReads(string suffix)
        {
            _rig.Files.ReadSizes.Clear();
            for (var i = 0; i < 1000; i++) _rig.Get(ValueRig.Key(i) + suffix);
            return _rig.Files.ReadSizes.Count;
        }
    }

    [Fact]
    public void A_put_to_a_recent_key_copies_no_nodes_and_changes_no_view()
    {
        _rig.Put("a", "old");
        var (view, digest) = (_rig.Store.View, _rig.Digest);

        _rig.Put("a", "new");

        _rig.Store.View.Index.Node.ShouldBeSameAs(view.Index.Node);
        (StoredText.ReadValue(view.Query(StoredText.Get("a"))), _rig.Get("a")).ShouldBe(("old", "new"));
        ContentDigest.Compute(view).ShouldBe(digest);
    }

    [Fact]
    public void Giving_up_a_value_reads_the_files_on_another_thread()
    {
        var lost = _rig.Find(ValueRig.Key(77));
        _rig.Apply(new GiveUpCommand(0, [(lost.Key, lost.ModRevision)]).Encode())!.Error.ShouldBeNull();

        (_rig.BytesReadWhileApplying, _rig.Get(ValueRig.Key(77)), ReadPage().Count).ShouldBe((0, null, Keys - 1));
    }

    [Fact]
    public void Refusing_a_write_reads_the_files_on_another_thread()
    {
        var (lost, store, revision) = (_rig.Find(ValueRig.Key(77)), _rig.Store, _rig.Store.Revision);

        _rig.CountReadBytes(() => store.Refuse(_rig.Index + 1, StoredText.Put("a", "v"), [(lost.Key, lost.ModRevision)]).ShouldBeNull())
            .ShouldBe(0);
        store.Current.BackgroundWork!();
        _rig.CountReadBytes(() => store.Continue().ShouldBe(Refusal.ValueLost.At(revision))).ShouldBe(0);

        (_rig.Get("a"), _rig.Get(ValueRig.Key(77))).ShouldBe((null, null));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_write_may_sort_as_many_keys_as_fit_into_the_quota(int divisor, bool isRefused)
    {
        _rig.Store.Limits.QuotaBytes = _rig.Store.Space.SizeBytes / divisor;
        _rig.Put("a", "v");
        var sorted = Txns.Get("key", "kez");
        (sorted.RequestRange.SortOrder, sorted.RequestRange.Limit) = (RangeRequest.Types.SortOrder.Descend, Keys - 1);

        var refusal = _rig.Store.View.RefuseIfExcessive(Command.Encode(CommandKind.Txn, Txns.Do(sorted, Txns.Put("b"))));
        (refusal is not null).ShouldBe(isRefused);
    }

    [Theory]
    [InlineData(1 << 20, 1, true)]
    [InlineData(1 << 20, 300, false)]
    [InlineData(1 << 16, 1, false)]
    public void A_small_store_searches_its_files_once_for_a_short_key(long cacheBytes, int keyBytes, bool isKept)
    {
        var (rig, key) = (new ValueRig(ValueRig.Options with { CacheBytes = cacheBytes }), new string('a', keyBytes));
        rig.Fill(200);
        foreach (var value in (string[])["short", ValueRig.Text("long")])
        {
            rig.Put(key, value);
            rig.Flush();

            ReferenceEquals(rig.Find(key).Key, rig.Find(key).Key).ShouldBe(isKept);
            rig.Get(key).ShouldBe(value);
            for (var i = 0; i < 400; i++) rig.Find(ValueRig.Key(i % 200)).ModRevision.ShouldBe(2 + (i % 200));
        }
    }

    [Fact]
    public void A_scan_jumps_over_deleted_keys()
    {
        Delete("key", ValueRig.Key(7000));
        _rig.Merge(count: _rig.Store.View.Index.Older.All.Length - 1);

        _rig.CountReadBytes(() => ReadPage().Kvs[0].Key.ToStringUtf8().ShouldBe(ValueRig.Key(7000))).ShouldBeLessThan(_fileBytes / 8);
    }

    [Theory]
    [InlineData(false, Keys)]
    [InlineData(true, Keys / 2)]
    public void A_huge_delete_is_one_revision_and_takes_little_memory(bool isByLease, int deleted)
    {
        var revision = (isByLease ? _rig.Apply(LeaseRequests.Revoke(Lease)) : Delete("key", "kez"))!.Revision;

        _rig.Store.Publish(1, 1).MemoryBytes.ShouldBeLessThan(MemoryBytes);
        _rig.BytesReadWhileApplying.ShouldBe(0);
        ReadPage().Count.ShouldBe(Keys - deleted);
        using var watch = _rig.Store.Watches.Open(new(new("key"u8.ToArray(), "kez"u8.ToArray())), revision, static () => { });
        watch.ReadRevision(revision).Count(change => !change.IsLive && watch.GetPrevious(change) is not null).ShouldBe(deleted);
        using var narrow = _rig.Store.Watches.Open(new(new("key4001"u8.ToArray(), default)), revision, static () => { });
        _rig.CountReadBytes(() => narrow.ReadRevision(revision).Count().ShouldBe(1)).ShouldBeLessThan(_fileBytes / 6);
        _rig.Store.Watches.MaxLoadedBytes = MemoryBytes;
        Should.Throw<QuorumException>(() => watch.Read(new List<KeyVersion>(), 1, 1)).Error.ShouldBe(QuorumError.TooLarge);
    }

    [Fact]
    public void The_keys_of_a_lease_are_checked_for_permissions_on_the_worker()
    {
        string[] lines = ["user add root", "user grant root root", "user add a", "role add r", "user grant a r", "role grant r k key5 2"];
        foreach (var line in lines.Append("enable")) Change(line);
        var caller = new Caller(CallerKind.User, "a", _rig.Store.View.Auth.Users["a"].CredentialRevision);

        _rig.Apply(LeaseRequests.Revoke(Lease, caller))!.Error!.ShouldContain("permission denied");
        Change("role grant r key5 l 2");
        _rig.Apply(LeaseRequests.Revoke(Lease, caller))!.Error.ShouldBeNull();

        (_rig.Store.View.Index.Live, _rig.BytesReadWhileApplying).ShouldBe((Keys / 2, 0));

        void Change(string line) =>
            _rig.Apply(Command.Encode(CommandKind.Auth, AuthRig.Parse(line), Caller.Process))!.Error.ShouldBeNull(line);
    }

    [Theory]
    [InlineData("k l")]
    [InlineData("own owo")]
    public void A_permission_check_does_not_walk_the_deleted_keys_of_a_lease(string permitted)
    {
        string[] lines = ["user add root", "user grant root root", "user add a", "role add r", "user grant a r", "role grant r own owo 2"];
        foreach (var line in lines.Append($"role grant r {permitted} 2")) _rig.Apply(Command.Encode(CommandKind.Auth, AuthRig.Parse(line)));
        _rig.Apply(StoredText.Put("own1", "v", Lease));
        _rig.Flush();
        Delete("k", "l");
        _rig.Apply(Command.Encode(CommandKind.Auth, AuthRig.Parse("enable")));
        var request = new PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("own2"), Lease = Lease };
        var put = Command.Encode(CommandKind.Put, request, _rig.Store.View.Auth.Users["a"].ToCaller());

        _rig.Files.ReadSizes.Clear();
        _rig.Apply(put)!.Error.ShouldBeNull();

        _rig.Files.ReadSizes.Count.ShouldBeLessThan(Keys / 4);
    }

    [Fact]
    public void A_merge_is_dropped_unless_all_its_inputs_are_still_in_the_index()
    {
        Delete("key", "key1");
        var runs = _rig.Store.View.Index.Older;

        runs.Replace([runs.All[^1], runs.All[0]], [runs.All[0]]).ShouldBeSameAs(runs);
    }

    [Fact]
    public void No_flipped_bit_is_believed()
    {
        var run = _rig.Store.View.Index.Older.Files[0];
        var path = _rig.Values.Files.GetPath(run.File.Number);
        for (var offset = 0L; offset < run.Summary.SizeBytes; offset += (run.Summary.SizeBytes - 1) / 7)
        {
            _rig.Disk.FlipBit(path, offset);
            run.Verify().ShouldContain((int?)null);
            _rig.Disk.FlipBit(path, offset);
        }

        run.Verify().ShouldNotContain((int?)null);
        _rig.Disk.FlipBit(path, 100);
        Should.Throw<ValueUnavailableException>(() => _rig.Merge()).Problem.ShouldBe(ValueProblem.Damaged);
    }

    private CommandResult? Delete(string key, string end) =>
        _rig.Apply(Command.Encode(CommandKind.DeleteRange, Txns.Delete(key, end).RequestDeleteRange));

    private RangeResponse ReadPage(long revision = 0)
    {
        var page = new RangeRequest { Key = Txns.Bytes("key"), RangeEnd = Txns.Bytes("key7999+"), Limit = 10, Revision = revision };
        return RangeResponse.Parser.ParseFrom(_rig.Store.View.Query(Command.Encode(CommandKind.Range, page)).Payload.Span);
    }
}
