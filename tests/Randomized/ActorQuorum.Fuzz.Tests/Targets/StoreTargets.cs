using ActorQuorum.Commands;
using ActorQuorum.Durability.Snapshots;
using ActorQuorum.Etcd;
using ActorQuorum.Fuzz.Tests.Running;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Processors;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Kind = ActorQuorum.StateMachine.Auth.Stored.AuthChange.Types.Kind;

namespace ActorQuorum.Fuzz.Tests.Targets;

internal static class StoreTargets
{
    private const long Lease = 7;

    private static readonly (CommandKind Kind, MessageDescriptor Type)[] s_kinds =
    [
        (CommandKind.Put, PutRequest.Descriptor), (CommandKind.DeleteRange, DeleteRangeRequest.Descriptor),
        (CommandKind.Range, RangeRequest.Descriptor), (CommandKind.Txn, TxnRequest.Descriptor),
        (CommandKind.Compact, CompactionRequest.Descriptor), (CommandKind.Auth, AuthChange.Descriptor),
        (CommandKind.Alarm, AlarmRequest.Descriptor), (CommandKind.HashKV, HashKVRequest.Descriptor),
    ];

    private static byte[] AppendSample =>
        [0, .. TestEvents.Encode(TestEvents.Record("a", 1, "t", "x", "y"), TestEvents.Record(new('b', 70), 5, null, "z")).Span];

    private static byte[] DeleteSample => [0, 3, (byte)CommandKind.DeleteEvents, 1, 1, .. "j"u8, 2, 1, .. "a"u8, 0, 5, 2, 1];

    private static byte[] TrimSample => [0, 3, (byte)CommandKind.TrimEvents, 1, 1, .. "j"u8, 2, 1, .. "a"u8, 2, 1];

    private static byte[] PurgeSample => [0, 3, (byte)CommandKind.PurgeJournal, 1, 1, .. "j"u8, 1];

    private static byte[] NoteSample => [0, 3, (byte)CommandKind.NoteDelete, 1, 1, .. "j"u8, 2, 1, .. "a"u8, 1, 5];

    private static IEnumerable<byte[]> ChangeSamples
    {
        get
        {
            var (keys, id) = (new PersistenceKeys("j"), KeyName.Of("a"));
            var record = new IdRecord(Head: 5, Writer: 7) { DeletedTo = 2, Earlier = new(Cluster: 0, Head: 3) };
            IJournalStep[] steps =
            [
                new StoreIdRecordStep("a", id, record, IsImport: true), new ReleaseDependenciesStep(id, CreatedAt: 0), new BeginErasureStep(
                    id, RequiresOwnership: true),
                new DeleteEventsStep(id, CreatedAt: 2, To: 1) { Trim = new(keys, id, 2, 1) }, new SettleSlicesStep(Version: 1, RaftId: 0),
                new DetachRestoredClusterStep(FormerId: 1, Id: 2, JournalMap.Create(new(2, "first", ""))),
            ];
            return steps.Select(
                byte[] (step) => [0, 3, (byte)CommandKind.ChangeJournal, .. new JournalChange(keys, 0, step).Encode().Written]);
        }
    }

    private static byte[] MapSample
    {
        get
        {
            var map = JournalMap.Create(new(1, "first", "a:1")).Plan(new(2, "b", ""), drainedCluster: null).SealNext(leavesData: true);
            return [0, 3, (byte)CommandKind.MapJournal, .. new MapChange(new("j"), MapStep.Join, 2, map).Encode().Written];
        }
    }

    /// <summary>An invalid command must produce an error result, because an exception would stop all nodes.</summary>
    public static FuzzTarget Commands { get; } = new(
        "commands", [.. CommandSamples(), AppendSample, DeleteSample, TrimSample, PurgeSample, NoteSample, MapSample, .. ChangeSamples],
        static bytes =>
    {
        if (bytes.Length == 0) return;
        var store = NewStore(withUsers: bytes[0] % 2 == 1);
        var command = bytes.AsMemory(1);
        Command.IsForLeader(command);

        // Only a log at the initial level can contain a command that did not pass validation.
        if (store.Commands.Validate(command, out _) is null) store.RaiseLevel(99, FeatureLevel.Current);
        store.View.Query(command);
        store.Apply(100, command);
        store.Leases.TakeChanges();
    })
    {
        // A command for an unknown processor is rejected before it reaches the log.
        ExpectedExceptions = [typeof(MissingProcessorException)], FixedBytes = 1 << 20,
    };

    public static FuzzTarget State { get; } = new(
        "state in a snapshot", [SerializeState(NewStore(withUsers: false)), SerializeState(NewStore(withUsers: true))], static bytes =>
    {
        var store = new KeyValueStore();
        var restore = store.BeginRestore();
        restore.Read(new Source(bytes));
        restore.Install();

        // Every accepted state must be usable.
        store.View.Query(
            Command.Encode(CommandKind.Range, new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) }));
        store.Apply(100, Command.Encode(CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8("a") }, Caller.Process));
        SerializeState(store);
    })
    {
        ExpectedExceptions = [typeof(SnapshotDamagedException), typeof(NewerFormatException)],

        // Sorting the history takes up to four tables of 256 KiB, even for two versions.
        FixedBytes = (1 << 20) + (64 << 10),
    };

    /// <summary>Returns a store with keys, a deleted key, older versions, a lease and optionally users.</summary>
    public static KeyValueStore NewStore(bool withUsers)
    {
        var store = new KeyValueStore();
        var index = 0L;
        void Apply(CommandKind kind, IMessage request) => store.Apply(++index, Command.Encode(kind, request, Caller.Process));
        void Put(string key, long lease = 0) =>
            Apply(
                CommandKind.Put,
                new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8("value"), Lease = lease });
        store.Apply(++index, LeaseRequests.Grant(Lease, 60));
        Put("a");
        Put("a");
        Put("b", Lease);
        Put("c");
        Apply(CommandKind.DeleteRange, new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("c") });
        Apply(CommandKind.Compact, new CompactionRequest { Revision = 3 });
        if (!withUsers) return store;
        foreach (var name in new[] { "root", "a" })
        {
            Apply(CommandKind.Auth, new AuthChange { Kind = Kind.AddUser, User = name, Secret = ByteString.CopyFromUtf8("hash") });
            Apply(CommandKind.Auth, new AuthChange { Kind = Kind.AddRole, Role = name });
            Apply(CommandKind.Auth, new AuthChange { Kind = Kind.GrantRole, User = name, Role = name });
        }

        Apply(CommandKind.Auth, new AuthChange
        {
            Kind = Kind.GrantPermission,
            Role = "a",
            Permission = new() { Access = 2, Key = ByteString.CopyFromUtf8("a") },
        });
        Apply(CommandKind.Auth, new AuthChange { Kind = Kind.Enable, Secret = ByteString.CopyFromUtf8("key") });
        return store;
    }

    /// <summary>The first byte of each sample selects a store with or without users.</summary>
    private static IEnumerable<byte[]> CommandSamples()
    {
        var users = NewStore(withUsers: true).View.Auth.Users;
        foreach (var caller in new[] { default, Caller.Process, users["root"].ToCaller(), users["a"].ToCaller() })
        {
            var withUsers = (byte)(caller.Kind == CallerKind.User ? 1 : 0);
            foreach (var (kind, type) in s_kinds)
                foreach (var message in SampleMessages.Of(type))
                    yield return [withUsers, .. Command.Encode(kind, message, caller).Span];
            yield return [withUsers, .. LeaseRequests.Grant(9, 60, caller).Span];
            yield return [withUsers, .. LeaseRequests.Revoke(Lease, caller).Span];
            yield return [withUsers, .. LeaseRequests.KeepAlive(Lease, caller).Span];
            yield return [withUsers, .. LeaseRequests.Keys(Lease, caller).Span];
            yield return [withUsers, .. LeaseRequests.Access(Lease, caller).Span];
            yield return [withUsers, .. LeaseRequests.All(caller).Span];
        }

        yield return [0, .. LeaseRequests.Expire([Lease, 8]).Span];
        yield return [0, .. ProcessFields.Encode("transfer", [1, 2]).Span];
    }

    private static byte[] SerializeState(KeyValueStore store)
    {
        var sink = new Sink();
        using var capture = store.Files.Capture();
        while (capture.WriteNext(sink, long.MaxValue))
        {
        }

        return [.. sink.Bytes];
    }

    private sealed class Sink : ISnapshotSink
    {
        public List<byte> Bytes { get; } = [];

        public long WrittenBytes => Bytes.Count;

        public void Write(ReadOnlySpan<byte> bytes) => Bytes.AddRange(bytes);
    }

    private sealed class Source(byte[] bytes) : ISnapshotSource
    {
        private int _at;

        public long MaxRemainingBytes => bytes.Length - _at;

        public void Read(Span<byte> into)
        {
            if (into.Length > MaxRemainingBytes) throw CorruptionError("the state is incomplete");
            bytes.AsSpan(_at, into.Length).CopyTo(into);
            _at += into.Length;
        }

        public SnapshotDamagedException CorruptionError(string what) => new("input", _at, what);

        public NewerFormatException NewerFormatError(string what) => new("input", _at, what);
    }
}
