using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.Tests.Lsm;

/// <summary>The reads and the memory of requests on index files. Nothing is cached.</summary>
[Trait("Kind", "gate")]
public sealed class IndexCostTests
{
    private const int Keys = 8000;
    private const int MemoryBytes = 50_000;
    private const long Lease = -5;

    private readonly ValueFixture _fixture = IndexFixture.Create(MemoryBytes, segmentBytes: 16 << 20);
    private readonly long _fileBytes;

    public IndexCostTests()
    {
        _fixture.Apply(LeaseRequests.Grant(Lease, 60));
        for (var i = 0; i < Keys; i++) _fixture.Apply(StringCommands.Put(ValueFixture.Key(i), "v", i % 2 * Lease));
        _fixture.Flush();
        _fileBytes = _fixture.Store.View.Index.Older.FileBytes;
    }

    [Fact]
    public void A_restart_reads_no_keys()
    {
        _fixture.Snapshots.Newest!.SizeBytes.ShouldBeLessThan(_fileBytes / 50);
        _fixture.CountReadBytes(_fixture.Restart).ShouldBe(0);
        _fixture.Get(ValueFixture.Key(77)).ShouldBe("v");
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(2, true)]
    public void A_counted_scan_reads_no_file_once_all_live_keys_are_in_the_memtable(int replaced, bool readsFiles)
    {
        var keys = new KeyInterval(Encoding.UTF8.GetBytes(ValueFixture.Key(4000)), Encoding.UTF8.GetBytes(ValueFixture.Key(4003)));
        _fixture.Apply(StringCommands.Delete(ValueFixture.Key(4000)));
        for (var i = 1; i < replaced; i++) _fixture.Apply(StringCommands.Put(ValueFixture.Key(4000 + i), "new"));
        var root = _fixture.Store.View.Index;
        var count = root.Count(keys);
        List<string> found = [];

        var readBytes = _fixture.CountReadBytes(() =>
        {
            foreach (var live in root.ScanCounted(keys, count)) found.Add(Encoding.UTF8.GetString(live.Key));
        });

        found.ShouldBe([ValueFixture.Key(4001), ValueFixture.Key(4002)]);
        (readBytes > 0).ShouldBe(readsFiles);
    }

    [Fact]
    public void A_range_that_no_file_has_is_searched_in_the_files_only_once()
    {
        var prefix = ValueFixture.Key(4000) + "/";
        var keys = new KeyInterval(Encoding.UTF8.GetBytes(prefix), Encoding.UTF8.GetBytes(prefix + "z"));
        _fixture.Apply(StringCommands.Put(prefix + "a", "old"));
        var before = _fixture.Store.View.Index;
        _fixture.CountReadBytes(() => before.Count(keys).ShouldBe(1)).ShouldBePositive();
        _fixture.Apply(StringCommands.Put(prefix + "a", "new"));
        _fixture.Apply(StringCommands.Put(prefix + "b", "new"));

        _fixture.CountReadBytes(() => List(_fixture.Store.View.Index).ShouldBe(["new", "new"])).ShouldBe(0);
        List(before).ShouldBe(["old"]);

        List<string> List(KeyIndexRoot root)
        {
            List<string> values = [];
            foreach (var live in root.Scan(keys)) values.Add(Encoding.UTF8.GetString(live.Value.Span));
            root.Count(keys).ShouldBe(values.Count);
            return values;
        }
    }

    [Fact]
    public void A_page_is_counted_without_reading_its_range_also_at_an_old_revision()
    {
        var revision = _fixture.Store.Revision;
        _fixture.Apply(StringCommands.Delete(ValueFixture.Key(5000)));

        _fixture.CountReadBytes(() => ReadPage().Count.ShouldBe(Keys - 1)).ShouldBeLessThan(_fileBytes / 50);
        _fixture.CountReadBytes(() => ReadPage(revision).Count.ShouldBe(Keys)).ShouldBeLessThan(_fileBytes / 50);
    }

    [Fact]
    public void A_short_range_is_read_in_one_pass_without_a_count()
    {
        var range = Command.Encode(CommandKind.Range, Txns.Get(ValueFixture.Key(4000), ValueFixture.Key(4010)).RequestRange);
        var keys = new KeyInterval(Encoding.UTF8.GetBytes(ValueFixture.Key(4000)), Encoding.UTF8.GetBytes(ValueFixture.Key(4010)));
        var scanBytes = _fixture.CountReadBytes(() =>
        {
            foreach (var live in _fixture.Store.View.Index.Scan(keys)) live.Key.ShouldNotBeEmpty();
        });

        _fixture.CountReadBytes(() => _fixture.Store.View.Query(range).Error.ShouldBeNull()).ShouldBe(scanBytes);
    }

    [Fact]
    public void A_search_for_a_new_key_rarely_reads_a_leaf()
    {
        (CountReads("") - CountReads("+")).ShouldBeGreaterThan(950);

        int CountReads(string suffix)
        {
            _fixture.Files.ReadSizes.Clear();
            for (var i = 0; i < 1000; i++) _fixture.Get(ValueFixture.Key(i) + suffix);
            return _fixture.Files.ReadSizes.Count;
        }
    }

    [Fact]
    public void A_put_to_a_recent_key_copies_no_nodes_and_changes_no_view()
    {
        _fixture.Put("a", "old");
        var (view, digest) = (_fixture.Store.View, _fixture.Digest);

        _fixture.Put("a", "new");

        _fixture.Store.View.Index.Node.ShouldBeSameAs(view.Index.Node);
        (StringCommands.ReadValue(view.Query(StringCommands.Get("a"))), _fixture.Get("a")).ShouldBe(("old", "new"));
        ContentDigest.Compute(view).ShouldBe(digest);
    }

    [Fact]
    public void Giving_up_a_value_reads_the_files_on_another_thread()
    {
        var lost = _fixture.Find(ValueFixture.Key(77));
        _fixture.Apply(new DiscardValuesCommand(0, [(lost.Key, lost.ModRevision)]).Encode())!.Error.ShouldBeNull();

        (_fixture.BytesReadWhileApplying, _fixture.Get(ValueFixture.Key(77)), ReadPage().Count).ShouldBe((0, null, Keys - 1));
    }

    [Fact]
    public void Refusing_a_write_reads_the_files_on_another_thread()
    {
        var (lost, store, revision) = (_fixture.Find(ValueFixture.Key(77)), _fixture.Store, _fixture.Store.Revision);

        _fixture.CountReadBytes(() => store.RejectAndDiscardLostValues(
            _fixture.Index + 1, StringCommands.Put("a", "v"), [(lost.Key, lost.ModRevision)]).ShouldBeNull())
            .ShouldBe(0);
        store.Current.BackgroundWork!();
        _fixture.CountReadBytes(() => store.Continue().ShouldBe(Rejection.ValueLost.At(revision))).ShouldBe(0);

        (_fixture.Get("a"), _fixture.Get(ValueFixture.Key(77))).ShouldBe((null, null));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_write_may_sort_as_many_keys_as_fit_into_the_quota(int divisor, bool isRefused)
    {
        _fixture.Store.Limits.QuotaBytes = _fixture.Store.Space.SizeBytes / divisor;
        _fixture.Put("a", "v");
        var sorted = Txns.Get("key", "kez");
        (sorted.RequestRange.SortOrder, sorted.RequestRange.Limit) = (RangeRequest.Types.SortOrder.Descend, Keys - 1);

        var refusal = _fixture.Store.View.RejectIfExcessive(Command.Encode(CommandKind.Txn, Txns.Do(sorted, Txns.Put("b"))));
        (refusal is not null).ShouldBe(isRefused);
    }

    [Theory]
    [InlineData(1 << 20, 1, true)]
    [InlineData(1 << 20, 300, false)]
    [InlineData(1 << 16, 1, false)]
    public void A_small_store_searches_its_files_once_for_a_short_key(long cacheBytes, int keyBytes, bool isKept)
    {
        var (fixture, key) = (new ValueFixture(ValueFixture.Options with { CacheBytes = cacheBytes }), new string('a', keyBytes));
        fixture.Fill(200);
        foreach (var value in (string[])["short", ValueFixture.Text("long")])
        {
            fixture.Put(key, value);
            fixture.Flush();

            ReferenceEquals(fixture.Find(key).Key, fixture.Find(key).Key).ShouldBe(isKept);
            fixture.Get(key).ShouldBe(value);
            for (var i = 0; i < 400; i++) fixture.Find(ValueFixture.Key(i % 200)).ModRevision.ShouldBe(2 + (i % 200));
        }
    }

    [Fact]
    public void A_scan_jumps_over_deleted_keys()
    {
        Delete("key", ValueFixture.Key(7000));
        _fixture.Merge(count: _fixture.Store.View.Index.Older.All.Length - 1);

        _fixture.CountReadBytes(() => ReadPage().Kvs[0].Key.ToStringUtf8().ShouldBe(ValueFixture.Key(7000)))
            .ShouldBeLessThan(_fileBytes / 8);
    }

    [Theory]
    [InlineData(false, Keys)]
    [InlineData(true, Keys / 2)]
    public void A_huge_delete_is_one_revision_and_takes_little_memory(bool isByLease, int deleted)
    {
        var revision = (isByLease ? _fixture.Apply(LeaseRequests.Revoke(Lease)) : Delete("key", "kez"))!.Revision;

        _fixture.Store.Publish(1, 1).MemoryBytes.ShouldBeLessThan(MemoryBytes);
        _fixture.BytesReadWhileApplying.ShouldBe(0);
        ReadPage().Count.ShouldBe(Keys - deleted);
        using var watch = _fixture.Store.Watches.Open(new(new("key"u8.ToArray(), "kez"u8.ToArray())), revision, static () => { });
        watch.ReadRevision(revision).Count(change => !change.IsLive && watch.GetPrevious(change) is not null).ShouldBe(deleted);
        using var narrow = _fixture.Store.Watches.Open(new(new("key4001"u8.ToArray(), default)), revision, static () => { });
        _fixture.CountReadBytes(() => narrow.ReadRevision(revision).Count().ShouldBe(1)).ShouldBeLessThan(_fileBytes / 6);
        _fixture.Store.Watches.MaxLoadedBytes = MemoryBytes;
        Should.Throw<QuorumException>(() => watch.Read(new List<KeyVersion>(), 1, 1)).Error.ShouldBe(QuorumError.TooLarge);
    }

    [Fact]
    public void The_keys_of_a_lease_are_checked_for_permissions_on_the_worker()
    {
        string[] lines = ["user add root", "user grant root root", "user add a", "role add r", "user grant a r", "role grant r k key5 2"];
        foreach (var line in lines.Append("enable")) Change(line);
        var caller = new Caller(CallerKind.User, "a", _fixture.Store.View.Auth.Users["a"].CredentialRevision);

        _fixture.Apply(LeaseRequests.Revoke(Lease, caller))!.Error!.ShouldContain("permission denied");
        Change("role grant r key5 l 2");
        _fixture.Apply(LeaseRequests.Revoke(Lease, caller))!.Error.ShouldBeNull();

        (_fixture.Store.View.Index.Live, _fixture.BytesReadWhileApplying).ShouldBe((Keys / 2, 0));

        void Change(string line) =>
            _fixture.Apply(Command.Encode(CommandKind.Auth, AuthFixture.Parse(line), Caller.Process))!.Error.ShouldBeNull(line);
    }

    [Theory]
    [InlineData("k l")]
    [InlineData("own owo")]
    public void A_permission_check_does_not_walk_the_deleted_keys_of_a_lease(string permitted)
    {
        string[] lines = ["user add root", "user grant root root", "user add a", "role add r", "user grant a r", "role grant r own owo 2"];
        foreach (var line in lines.Append($"role grant r {permitted} 2"))
            _fixture.Apply(Command.Encode(CommandKind.Auth, AuthFixture.Parse(line)));
        _fixture.Apply(StringCommands.Put("own1", "v", Lease));
        _fixture.Flush();
        Delete("k", "l");
        _fixture.Apply(Command.Encode(CommandKind.Auth, AuthFixture.Parse("enable")));
        var request = new PutRequest { Key = Google.Protobuf.ByteString.CopyFromUtf8("own2"), Lease = Lease };
        var put = Command.Encode(CommandKind.Put, request, _fixture.Store.View.Auth.Users["a"].ToCaller());

        _fixture.Files.ReadSizes.Clear();
        _fixture.Apply(put)!.Error.ShouldBeNull();

        _fixture.Files.ReadSizes.Count.ShouldBeLessThan(Keys / 4);
    }

    [Fact]
    public void A_merge_is_dropped_unless_all_its_inputs_are_still_in_the_index()
    {
        Delete("key", "key1");
        var runs = _fixture.Store.View.Index.Older;

        runs.Replace([runs.All[^1], runs.All[0]], [runs.All[0]]).ShouldBeSameAs(runs);
    }

    [Fact]
    public void No_flipped_bit_is_believed()
    {
        var run = _fixture.Store.View.Index.Older.Files[0];
        var path = _fixture.Values.Files.GetPath(run.File.Number);
        for (var offset = 0L; offset < run.Metadata.SizeBytes; offset += (run.Metadata.SizeBytes - 1) / 7)
        {
            _fixture.Disk.FlipBit(path, offset);
            run.Verify().ShouldContain((int?)null);
            _fixture.Disk.FlipBit(path, offset);
        }

        run.Verify().ShouldNotContain((int?)null);
        _fixture.Disk.FlipBit(path, 100);
        Should.Throw<ValueUnavailableException>(() => _fixture.Merge()).Problem.ShouldBe(ValueProblem.Corrupt);
    }

    private CommandResult? Delete(string key, string end) =>
        _fixture.Apply(Command.Encode(CommandKind.DeleteRange, Txns.Delete(key, end).RequestDeleteRange));

    private RangeResponse ReadPage(long revision = 0)
    {
        var page = new RangeRequest { Key = Txns.Bytes("key"), RangeEnd = Txns.Bytes("key7999+"), Limit = 10, Revision = revision };
        return RangeResponse.Parser.ParseFrom(_fixture.Store.View.Query(Command.Encode(CommandKind.Range, page)).Payload.Span);
    }
}
