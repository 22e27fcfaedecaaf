using ActorQuorum.Commands;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Journals;
using ActorQuorum.Tests.Lsm;
using Google.Protobuf;

namespace ActorQuorum.Tests.DataDirectories;

public sealed class EtcdExportTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_history_with_two_changes_of_a_key_in_one_revision_returns_from_an_export(bool hasFiles)
    {
        var (fixture, key) = (IndexFixture.Create(), ByteString.CopyFromUtf8("z"));
        RequestOp put = new() { RequestPut = new() { Key = key } };
        RequestOp delete = new() { RequestDeleteRange = new() { Key = key, RangeEnd = ByteString.CopyFrom(0) } };
        fixture.Put("z", "");
        fixture.Apply(Command.Encode(CommandKind.Txn, new TxnRequest { Success = { delete, put } }));
        fixture.Apply(Command.Encode(CommandKind.Txn, new TxnRequest { Success = { put, delete } }));
        for (var i = 0; i < 2000; i++) fixture.Put($"{i * 7 % 300}", new('v', i % 100 == 0 ? 9000 : 300));
        if (hasFiles) fixture.Flush();

        Export(fixture.Store, out var imported).ShouldBeEmpty();

        foreach (var store in new[] { fixture.Store, imported })
        {
            List<KeyVersion> changes = [];
            using var watch = store.Watches.Open(new(new(key.Memory, default)), 1, static () => { });
            watch.Read(changes, 9, long.MaxValue);
            changes.Select(change => (change.ModRevision, change.Version)).ShouldBe([(2, 1), (3, 0), (3, 1), (4, 2), (4, 0)]);
        }
    }

    [Fact]
    public async Task A_history_that_etcd_cannot_hold_is_cut_with_a_warning()
    {
        var fixture = new DiskJournalCluster();
        await fixture.WriteAsync("a", 1, 3);
        fixture.Disk.Put("later", "");

        Export(fixture.Disk.Store, out var imported).ShouldHaveSingleItem().ShouldStartWith("The history begins at revision 2");

        (imported.Compacted, imported.Revision).ShouldBe((2, 3));
    }

    [Fact]
    public void A_lease_has_no_remaining_time_which_etcd_would_use_for_each_renewal()
    {
        var fixture = IndexFixture.Create();
        fixture.Apply(LeaseRequests.Grant(7, 30));
        fixture.Apply(LeaseRequests.RecordTimes([new(7, 3000)]));
        fixture.Store.View.Keys.Leases.All.ShouldHaveSingleItem().RemainingMilliseconds.ShouldBe(3000);

        Export(fixture.Store, out var imported);

        var lease = imported.View.Keys.Leases.All.ShouldHaveSingleItem();
        (lease.TtlSeconds, lease.RemainingMilliseconds).ShouldBe((30, 0));
    }

    /// <summary>The sort has so little memory that it merges its files in two levels.</summary>
    private IReadOnlyList<string> Export(KeyValueStore store, out KeyValueStore imported)
    {
        using var sort = new ChangeSort(() => new MemoryStream(), memoryBytes: 1);
        var output = new MemoryStream();
        var warnings = new EtcdSnapshotWriter(store.View, new Dictionary<string, string>()).Write(output, sort);
        File.WriteAllBytes(_path, output.ToArray());
        using var file = LocalFile.OpenRead(_path);
        imported = EtcdSnapshotReader.Read(file, _path, new(long.MaxValue)).Store;
        ContentDigest.Compute(imported.View.Keys, imported.Revision, imported.View.Watermark)
            .ShouldBe(ContentDigest.Compute(store.View.Keys, store.Revision, imported.View.Watermark));
        return warnings;
    }
}
