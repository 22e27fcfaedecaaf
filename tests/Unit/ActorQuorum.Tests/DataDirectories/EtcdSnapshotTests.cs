using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.DataDirectories.EtcdSnapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Etcd.Auth;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Snapshots;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.StateMachine;
using ActorQuorum.Tests.StateMachine.Auth;
using Google.Protobuf;
using static ActorQuorum.Tests.Support.EtcdDatabase;

namespace ActorQuorum.Tests.DataDirectories;

/// <summary>The content of snapshots that only other versions of etcd write, or that need a rare history.</summary>
public sealed class EtcdSnapshotTests
{
    private readonly EtcdDatabase _etcd = CreateSample();

    [Fact]
    public void The_history_leases_and_version_of_etcd_3_6_are_read()
    {
        var snapshot = _etcd.Read();

        (snapshot.Index, snapshot.Term, snapshot.Version).ShouldBe((40, 5, new Version(3, 6)));
        (snapshot.Store.Revision, snapshot.Store.Compacted).ShouldBe((7, 3));
        History(snapshot).ShouldBe(["a 3 2 2", "b 4 4 1", "a 5 2 3", "z 5 5 1", "z 6 0 0", "c 7 7 1"]);
        var lease = snapshot.Store.View.Index.Leases.All.ShouldHaveSingleItem();
        (lease.Id, lease.TtlSeconds, lease.RemainingMilliseconds).ShouldBe((7, 600, 300_000));
        snapshot.Store.View.Index.GetLeaseKeys(lease).ShouldHaveSingleItem().Key.ShouldBe(Utf8("b"));
        snapshot.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void An_interrupted_compaction_is_completed()
    {
        var snapshot = _etcd.Set("meta", "scheduledCompactRev", Revision(6)).Remove("key", Revision(5)).Read();

        snapshot.Store.Compacted.ShouldBe(6);
        History(snapshot).ShouldBe(["z 6 0 0", "c 7 7 1"]);
        snapshot.Store.View.Index.Live.ShouldBe(3);
    }

    [Fact]
    public void A_revision_that_etcdutl_has_bumped_is_kept()
    {
        var store = _etcd.Set("key", Revision(1007), []).Set("meta", "scheduledCompactRev", Revision(1007)).Read().Store;

        (store.Revision, store.Compacted, store.View.Index.Live).ShouldBe((1007, 1007, 3));
    }

    [Fact]
    public void What_etcd_ignores_is_left_out_with_a_warning()
    {
        var snapshot = _etcd.Remove("lease", Number(7)).User("eve", "plain text")
            .Role("nothing", (Permission.Types.Type.Readwrite, "", "\0"), (Permission.Types.Type.Read, "z", "a"))
            .Set("alarm", new AlarmMember { MemberID = 1, Alarm = AlarmType.Corrupt }.ToByteArray(), []).Read();

        snapshot.Store.View.Index.All().ShouldAllBe(slot => slot.Newest.Lease == 0);
        snapshot.Store.View.Auth.Roles["nothing"].Permissions.ShouldBeEmpty();
        snapshot.Store.View.Auth.Users["eve"].PasswordHash.Length.ShouldBe(0);
        snapshot.Warnings.Count.ShouldBe(4);
    }

    [Fact]
    public void Only_a_state_with_a_bcrypt_hash_has_the_format_that_older_releases_refuse()
    {
        var store = _etcd.Read().Store;
        PasswordHash.Matches("apple", store.View.Auth.Users["root"].PasswordHash.Span).ShouldBeTrue();
        PasswordHash.Matches("", store.View.Auth.Users["root"].PasswordHash.Span).ShouldBeFalse();
        StateStream.Of(store).Bytes[0].ShouldBe(StateHeader.FormatWithBcrypt);

        store.Apply(41, Command.Encode(CommandKind.Auth, AuthFixture.Parse("user password root"), Caller.Process));

        StateStream.Of(store).Bytes[0].ShouldBe(StateHeader.FormatWithLeaseTimes);
    }

    [Fact]
    public void A_user_without_a_password_has_no_valid_token()
    {
        var auth = _etcd.User("service", "").Read().Store.View.Auth;
        var tokens = new AuthTokens(TimeProvider.System);

        tokens.Find(auth, tokens.Issue(auth, auth.Users["root"])).ShouldNotBeNull();
        tokens.Find(auth, tokens.Issue(auth, auth.Users["service"])).ShouldBeNull();
    }

    [Fact]
    public void Data_above_the_quota_is_refused_unless_it_fits_without_its_history()
    {
        for (var i = 0; i < 10; i++) _etcd.Put(8 + i, "large", new string('x', 1000), created: 8, version: i + 1);

        ShouldRefuse("quota of 1000 bytes. Raise storage.quota", new(1000));
        ShouldRefuse("quota of 5000 bytes. Raise storage.disk-quota", EtcdReadOptions.For(new() { DiskQuotaBytes = 5000 }));
        _etcd.Read(new(5000)).Store.Compacted.ShouldBe(3, "large values take no memory");

        var store = _etcd.Read(new(5000) { DiskQuotaBytes = 5000, KeepsHistory = false }).Store;
        (store.Revision, store.Compacted, store.View.Index.Live).ShouldBe((17, 17, 4));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Large_values_stay_in_the_file(bool isSmallBucket)
    {
        var etcd = isSmallBucket ? new EtcdDatabase().Put(2, "b", new string('x', 70), lease: 7) : _etcd.Remove("lease", Number(7));

        var store = etcd.Read().Store;

        store.View.Index.All().Where(slot => slot.Newest.Reference is not null).ShouldHaveSingleItem().Key.ShouldBe(Utf8("b"));
        ContentDigest.Compute(store.View).ShouldBe(ContentDigest.Compute(etcd.Read(new(5000) { InlineBytes = 1000 }).Store.View));
    }

    [Fact]
    public void A_later_storage_format_is_refused()
    {
        _etcd.Set("meta", "storageVersion", Utf8("3.8.0"));
        ShouldRefuse("the storage format of etcd 3.8");
    }

    [Fact]
    public void A_password_that_would_take_too_long_is_refused()
    {
        _etcd.User("slow", AppleHash.Replace("$04$", "$17$", StringComparison.Ordinal));
        ShouldRefuse("'slow' has the bcrypt cost 17");
    }

    private static List<string> History(EtcdSnapshot snapshot)
    {
        List<KeyVersion> versions = [];
        for (var reader = snapshot.Store.Watches.Source.History.ReadFrom(1); reader.MoveNext();) versions.Add(reader.Current);
        return [.. versions.Select(each => $"{Encoding.UTF8.GetString(each.Key)} {each.ModRevision} {each.CreateRevision} {each.Version}")];
    }

    private void ShouldRefuse(string text, EtcdReadOptions? options = null) =>
        Should.Throw<SnapshotRefusedException>(() => _etcd.Read(options)).Message.ShouldContain(text);
}
