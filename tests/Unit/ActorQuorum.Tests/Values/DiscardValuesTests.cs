using ActorQuorum.Commands;
using ActorQuorum.DataDirectories;
using ActorQuorum.DataDirectories.Offline;
using ActorQuorum.Etcd;
using ActorQuorum.Platform.LocalFiles;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Stores;
using ActorQuorum.TestKit.Cluster;
using Google.Protobuf;

namespace ActorQuorum.Tests.Values;

/// <summary>An operator gives up values that no member has.</summary>
public sealed class DiscardValuesTests
{
    private static readonly string[] s_names = ["n1", "n2", "n3"];

    [Fact]
    public void Giving_up_deletes_a_current_value_compacts_an_old_one_and_can_be_repeated()
    {
        var fixture = new ValueFixture();
        foreach (var key in new[] { "old", "current", "old", "kept" }) fixture.Put(key, ValueFixture.Text(key));

        fixture.Apply(new DiscardValuesCommand(0, [("old"u8.ToArray(), 2)]).Encode())!.Error.ShouldBeNull();
        (fixture.Store.Revision, fixture.Store.Compacted, fixture.Store.View.Index.Live).ShouldBe((5, 4, 3));

        var both = new DiscardValuesCommand(0, [("old"u8.ToArray(), 2), ("current"u8.ToArray(), 3), ("kept"u8.ToArray(), 4)]).Encode();
        foreach (var _ in s_names) fixture.Apply(both);
        (fixture.Store.Revision, fixture.Store.Compacted).ShouldBe((6, 6));
        StringCommands.ReadContent(fixture.Store).Keys.ShouldBe(["kept", "old"], ignoreOrder: true);
    }

    [Theory]
    [InlineData("app/a-b", "app/a-b")]
    [InlineData("-a b%\n$", "%2Da%20b%25%0A%24")]
    public void A_name_is_safe_in_a_shell_and_in_a_log(string key, string name) =>
        LostKey.GetName(ByteString.CopyFromUtf8(key).Span).ShouldBe(name);

    [FactThat(Needs.UnprotectedFiles)]
    [Trait("Length", "medium")]
    public async Task A_cluster_in_which_all_have_lost_a_value_gets_past_the_writes_that_need_it()
    {
        await using var cluster = new UncachedCluster(3);
        await cluster.StartAllAsync();
        var (returned, compared) = (await cluster.PutAsync("returned"), await cluster.PutAsync("compared"));
        foreach (var name in s_names) cluster.Damage(name, returned);
        var (n1, put) = (cluster["n1"], new PutRequest { Key = ByteString.CopyFromUtf8("returned"), PrevKv = true });

        (await n1.ProposeAsync(Command.Encode(CommandKind.Put, put)).InTime()).Error.ShouldStartWith(EtcdErrors.TookEffect);
        foreach (var name in s_names) (await cluster.GetAsync(name, "returned")).ShouldBe("");

        foreach (var name in s_names) cluster.Damage(name, compared);
        var write = n1.ProposeAsync(StringCommands.CompareAndSet("compared", compared, "swapped"));
        await cluster.WaitUntilBlockedAsync(s_names);
        (await Should.ThrowAsync<QuorumException>(() => GiveUpAsync(n1, "returned"))).Message.ShouldContain("until the key compared");

        (await GiveUpAsync(n1, "compared")).RejectedIndex.ShouldBeGreaterThan(0);
        (await write.InTime()).Error.ShouldBe(Rejection.ValueLost.Error);
        await n1.Store.PutAsync("later", "1").InTime();
        foreach (var name in s_names)
            (await cluster.GetAsync(name, "compared"), await cluster.GetAsync(name, "later")).ShouldBe((null, "1"));
        await Eventually.ShouldBeAsync(() => s_names.All(name => cluster.FindProblem(name) is null), "the problem is cleared");
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task An_absent_member_that_has_applied_the_refused_write_returns_to_the_same_state()
    {
        await using var cluster = new UncachedCluster(3);
        await cluster.StartAllAsync(options => options.Name == "n3" ? options with { Snapshot = new() { Entries = 1 } } : options);
        var value = await cluster.PutAsync("a");

        // The snapshots of n1 and n2 are from before the write, and that of n3 is from after it.
        foreach (var name in s_names[..2]) await cluster.ExportAsync(name);
        await cluster["n1"].Store.CommitAsync(new StoreTransaction().WhenValue("a", value).Put("b", "written")).InTime();
        (await cluster.GetAsync("n3", "b")).ShouldBe("written");
        await cluster.SnapshotAsync("n3");
        foreach (var name in s_names) await cluster.StopAsync(name);
        foreach (var name in s_names[..2]) cluster.Damage(name, value);
        foreach (var name in s_names[..2]) await cluster.StartAsync(name);
        await cluster.WaitUntilBlockedAsync(s_names[..2]);

        (await Should.ThrowAsync<QuorumException>(() => GiveUpAsync(cluster["n1"], "a"))).Message.ShouldContain("n3 did not respond");
        await cluster["n1"].LostKeys.DiscardAsync(null, ignoresAbsent: true, default).InTime();
        await cluster.StartAsync("n3");

        foreach (var name in s_names) (await cluster.GetAsync(name, "a"), await cluster.GetAsync(name, "b")).ShouldBe((null, null));
    }

    [TheoryThat(Needs.UnprotectedFiles)]
    [Trait("Length", "long")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_write_that_a_running_member_has_applied_is_kept_or_discarded_everywhere(bool isAppliedAfterTheSurvey)
    {
        await using var cluster = new UncachedCluster(3);
        await cluster.StartAllAsync(options =>
            options with { Election = new() { Timeout = Leadership.SteadyTimeout, Priority = options.Name == "n3" ? 0 : 1 } });
        if (isAppliedAfterTheSurvey)
        {
            // Make n3 a learner, because a blocked leader transfers leadership, and a leader that has applied the write keeps it.
            await cluster["n1"].DetachAsync([cluster["n3"].Status.Self.Id]).InTime();
            await cluster["n1"].AttachLearnersAsync([cluster.Options("n3").Members[2]]).InTime();
        }

        var value = await cluster.PutAsync("a");
        var (ahead, others) = ("n3", s_names[..2]);
        foreach (var name in others) await cluster.ExportAsync(name);
        await cluster["n1"].Store.CommitAsync(new StoreTransaction().WhenValue("a", value).Put("b", "written")).InTime();
        (await cluster.GetAsync(ahead, "b")).ShouldBe("written");
        foreach (var name in others) await cluster.StopAsync(name);
        foreach (var name in s_names) cluster.Damage(name, value);
        foreach (var name in others) await cluster.StartAsync(name);
        await cluster.WaitUntilBlockedAsync(others);

        if (isAppliedAfterTheSurvey)
        {
            var command = new DiscardValuesCommand(cluster["n1"].Status.AppliedIndex + 1, [("a"u8.ToArray(), 2)]);
            await cluster["n1"].ProposeAsync(command.Encode()).InTime();
            foreach (var name in s_names) (await cluster.GetAsync(name, "a"), await cluster.GetAsync(name, "b")).ShouldBe((null, null));
            cluster.Loggers.Has("n3 has applied entry").ShouldBeTrue();
            return;
        }

        // The operator is sent to the member that is ahead, whose state the others then copy.
        (await Should.ThrowAsync<QuorumException>(() => GiveUpAsync(cluster["n1"], "a"))).Message.ShouldContain($"{ahead} has applied");
        await Eventually.ShouldBeAsync(() => cluster.FindProblem(ahead) is not null, "the member that is ahead knows of the loss");
        await GiveUpAsync(cluster[ahead], "a");
        foreach (var name in s_names) (await cluster.GetAsync(name, "a"), await cluster.GetAsync(name, "b")).ShouldBe((null, "written"));
    }

    [Fact]
    public async Task Recover_keeps_the_revisions_of_the_log_and_refuses_only_the_write_that_needs_the_value()
    {
        await using var cluster = new UncachedCluster(1);
        await cluster.StartAllAsync();
        var (value, store) = (await cluster.PutAsync("a"), cluster["n1"].Store);
        await cluster.ExportAsync("n1");
        var before = await store.PutAsync("before", "1").InTime();
        await store.CommitAsync(new StoreTransaction().WhenValue("a", value).Put("needed", "1")).InTime();
        var after = await store.PutAsync("after", "1").InTime();
        await cluster.StopAsync("n1");
        cluster.Damage("n1", value);

        using (var offline = OfflineNodeStore.Open(new LocalFileSystem(), cluster.Options("n1")))
        {
            var state = offline.Read();
            var lost = state.FindLostKeys();
            lost.ShouldHaveSingleItem().Name.ShouldBe("a");
            offline.MakeSolo(state, new Incarnations(TimeProvider.System).Next, QuorumNode.NewId, DateTimeOffset.UtcNow, lost);
        }

        store = (await cluster.StartAsync("n1")).Store;
        (await store.GetAsync("before").InTime())!.ModRevision.ShouldBe(before);
        (await store.GetAsync("after").InTime())!.ModRevision.ShouldBe(after);
        (await cluster.GetAsync("n1", "a"), await cluster.GetAsync("n1", "needed")).ShouldBe((null, null));
        cluster.Loggers.Has("has rejected the write in entry").ShouldBeTrue();
        await cluster.ExportAsync("n1");
    }

    private static Task<ActorQuorum.Node.DiscardResult> GiveUpAsync(QuorumNode node, string key) =>
        node.LostKeys.DiscardAsync(new HashSet<string> { key }, ignoresAbsent: false, default).InTime();
}
