using System.Text;
using ActorQuorum.AkkaHosting.Persistence.Copying;
using Akka.Actor;
using Akka.Persistence;
using Akka.Serialization;
using Google.Protobuf.WellKnownTypes;
using Type = System.Type;

namespace ActorQuorum.AkkaHosting.Tests.Persistence;

/// <summary>A copy needs no option for rows without a serializer id, or for plugins that hold objects.</summary>
[Collection(nameof(SharedNode))]
public sealed class JournalCopyObjectTests(SharedNode shared) : IDisposable
{
    private const string MemoryJournal = "akka.persistence.journal.inmem";
    private const string MemorySnapshots = "akka.persistence.snapshot-store.inmem";
    private const string ListBytes = "select hex(message) from journal union all select hex(snapshot) from snapshot";

    /// <summary>The class no longer has the second field.</summary>
    private const string OldOrder = """{"Item":"tea","Coupon":"spring"}""";

    private static readonly PersistencePlugins s_quorum = PersistencePlugins.Quorum();
    private readonly SqlJournal _old = new("old");
    private readonly SqlJournal _new = new("new");

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData("default")]
    [InlineData("binding")]
    [InlineData("plugin")]
    [InlineData("setup")]
    public async Task Rows_without_a_serializer_id_keep_their_bytes_and_their_serializer(string chosenBy)
    {
        var declared = $"akka.actor.serializers.order = \"{typeof(OrderSerializer).AssemblyQualifiedName}\"\n";
        var settings = chosenBy switch
        {
            "binding" => $$"""{{declared}} akka.actor.serialization-bindings { "{{typeof(Order).AssemblyQualifiedName}}" = order }""",
            "plugin" => $"{declared} {_old.Ids.Journal}.serializer = order\n {_old.Ids.SnapshotStore}.serializer = order",
            _ => "",
        };
        var setup = SerializationSetup.Create(system => [SerializerDetails.Create("order", new OrderSerializer(system), [typeof(Order)])]);
        await using var plugins = Start(settings, chosenBy == "setup" ? setup : null);
        await plugins.WriteAsync("a", 1, new Order("tea"), new Order("milk"));
        await plugins.SaveAsync("a", 1, new Order("tea"));
        RemoveFirstIds(typeof(Order));
        if (chosenBy == "default") SetFirstBytes(OldOrder);

        await CopyAsync(plugins, _old.Ids, s_quorum);
        await CopyAsync(plugins, s_quorum, _new.Ids);

        _new.Run(ListBytes).ShouldBe(_old.Run(ListBytes));
        plugins.Ids = s_quorum;
        (await plugins.ReplayAsync("a")).Payloads.ShouldBe([new Order("tea"), new Order("milk")]);
        (await plugins.LoadAsync("a"))!.Snapshot.ShouldBe(new Order("tea"));
    }

    [Fact]
    public async Task One_of_Akkas_own_snapshots_needs_no_serializer_id()
    {
        await using var plugins = Start();
        var state = new AtLeastOnceDeliverySnapshot(7, [new(7, ActorPath.Parse("akka://bank/user/shop"), new Order("tea"))]);
        await plugins.WriteAsync("a", 1, state);
        await plugins.SaveAsync("a", 1, state);
        RemoveFirstIds(state.GetType());

        await CopyAsync(plugins, _old.Ids, s_quorum);

        plugins.Ids = s_quorum;
        (await plugins.LoadAsync("a"))!.Snapshot.ShouldBe(state);
    }

    /// <summary>Version 0.9 has copied objects.</summary>
    [Fact]
    [Trait("Length", "medium")]
    public async Task A_copy_of_objects_is_continued_unless_it_has_changed_the_bytes()
    {
        await using var plugins = Start();
        await plugins.WriteAsync("a", 1, new Order("tea"));
        await plugins.SaveAsync("a", 1, new Order("tea"));
        RemoveFirstIds(typeof(Order));
        var objects = new JournalCopyOptions { From = _old.Ids, To = s_quorum, PersistenceIds = [], CopiesObjects = true };
        await JournalCopy.RunAsync(plugins.System, objects);
        await plugins.WriteAsync("a", 2, new Order("milk"));

        (await CopyAsync(plugins, _old.Ids, s_quorum)).CopiedEvents.ShouldBe(1);

        SetFirstBytes(OldOrder);
        (await Should.ThrowAsync<InvalidDataException>(CopyAsync(plugins, _old.Ids, s_quorum)))
            .Message.ShouldMatch("the payload of event 1.*CopiesObjects");
        (await JournalCopy.RunAsync(plugins.System, objects)).VerifiedEvents.ShouldBe(2);
    }

    [Theory]
    [Trait("Length", "medium")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Events_keep_their_bytes_beside_snapshots_in_memory(bool isSourceInMemory)
    {
        await using var plugins = Start();
        if (isSourceInMemory) plugins.Ids = _old.Ids with { SnapshotStore = MemorySnapshots };
        var target = isSourceInMemory ? _new.Ids : _new.Ids with { SnapshotStore = MemorySnapshots };
        await plugins.WriteAsync("a", 1, "one");
        await plugins.SaveAsync("a", 1, new Order("tea"));
        _old.Run("update journal set identifier = 90210, message = x'c0ffee'");

        await CopyAsync(plugins, plugins.Ids, target);

        _new.Run("select identifier, hex(message) from journal").ShouldBe(["90210|C0FFEE"]);
        plugins.Ids = target;
        (await plugins.LoadAsync("a"))!.Snapshot.ShouldBe(new Order("tea"));
    }

    [Fact]
    public async Task Snapshots_keep_their_bytes_beside_events_in_memory()
    {
        await using var plugins = Start();
        plugins.Ids = new(MemoryJournal, _old.Ids.SnapshotStore, null);
        await plugins.WriteAsync("a", 1, new Order("tea"));
        await plugins.SaveAsync("a", 1, "state");
        _old.Run("update snapshot set serializer_id = 90210, snapshot = x'c0ffee'");
        var options = new JournalCopyOptions
        {
            From = plugins.Ids, To = _new.Ids, PersistenceIds = ["a"], AcceptedLosses = JournalCopyLosses.Tags,
        };

        (await JournalCopy.RunAsync(plugins.System, options)).VerifiedEvents.ShouldBe(1);

        _new.Run("select serializer_id, hex(snapshot) from snapshot").ShouldBe(["90210|C0FFEE"]);
    }

    [Fact]
    public async Task A_snapshot_that_would_lose_a_field_is_refused_before_it_is_stored()
    {
        await using var plugins = Start();
        var source = _old.Ids with { SnapshotStore = MemorySnapshots };
        plugins.Ids = source;
        await plugins.WriteAsync("a", 1, "one", "two");
        await plugins.SaveAsync("a", 1, new Order("tea"));
        await plugins.SaveAsync("a", 2, new JournalCopyByteTests.Hiding().With("secret"));

        (await Should.ThrowAsync<InvalidDataException>(CopyAsync(plugins, source, s_quorum)))
            .Message.ShouldMatch("snapshot 2 of 'a'.*Hiding.*Skip");

        await CopyAsync(plugins, source, s_quorum, new JournalItem("a", 2, IsSnapshot: true));
        plugins.Ids = s_quorum;
        (await plugins.LoadAsync("a"))!.Snapshot.ShouldBe(new Order("tea"));
    }

    [Fact]
    [Trait("Length", "medium")]
    public async Task The_snapshot_of_a_state_machine_needs_no_serializer_id()
    {
        await using var plugins = Start();
        var state = new Akka.Persistence.Fsm.PersistentFSM.PersistentFSMSnapshot<Order>("open", new("tea"), null);
        await plugins.WriteAsync("a", 1, "one");
        await plugins.SaveAsync("a", 1, state);
        _old.Run($"update snapshot set serializer_id = null, manifest = '{state.GetType().AssemblyQualifiedName}'");

        await CopyAsync(plugins, _old.Ids, s_quorum);

        plugins.Ids = s_quorum;
        (await plugins.LoadAsync("a"))!.Snapshot.ShouldBeEquivalentTo(state);
    }

    [Fact]
    public void The_spare_capacity_of_a_protobuf_message_is_no_difference()
    {
        var roomy = new FieldMask { Paths = { "a" } };
        roomy.Paths.Capacity = 100;

        ObjectComparison.AreSame(roomy, new FieldMask { Paths = { "a" } }).ShouldBeTrue();
        ObjectComparison.AreSame(roomy, new FieldMask { Paths = { "b" } }).ShouldBeFalse();
    }

    private static Task<JournalCopyProgress> CopyAsync(
        PluginSystem plugins, PersistencePlugins from, PersistencePlugins to, params JournalItem[] skipped) =>
        JournalCopy.RunAsync(plugins.System, new() { From = from, To = to, PersistenceIds = ["a"], Skip = skipped });

    private PluginSystem Start(string settings = "", SerializationSetup? serializers = null) =>
        new(shared.Store, settings: settings, more: _old.Config.WithFallback(_new.Config), serializers: serializers) { Ids = _old.Ids };

    private void RemoveFirstIds(Type type)
    {
        _old.Run($"update journal set identifier = null, manifest = '{type.AssemblyQualifiedName}' where sequence_number = 1");
        _old.Run($"update snapshot set serializer_id = null, manifest = '{type.AssemblyQualifiedName}' where sequence_number = 1");
    }

    private void SetFirstBytes(string text)
    {
        _old.Run($"update journal set message = cast('{text}' as blob) where sequence_number = 1");
        _old.Run($"update snapshot set snapshot = cast('{text}' as blob) where sequence_number = 1");
    }

    internal sealed record Order(string Item);

    internal sealed class OrderSerializer(ExtendedActorSystem owner) : Serializer(owner)
    {
        public override int Identifier => 4712;

        public override bool IncludeManifest => true;

        public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(((Order)obj).Item);

        public override object FromBinary(byte[] bytes, Type type) => Activator.CreateInstance(type, Encoding.UTF8.GetString(bytes))!;
    }
}
