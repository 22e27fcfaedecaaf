using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Platform.Files;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Deduplication;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using Google.Protobuf;
using static ActorQuorum.Tests.StateMachine.StoreHelpers;

namespace ActorQuorum.Tests.StateMachine;

[Trait("Kind", "gate")]
public sealed class DeduplicationTablesTests
{
    private static readonly Caller s_ann = new(CallerKind.User, "ann", 1);

    private KeyValueStore _store = NewStore();
    private long _index = 1;

    [Fact]
    public void A_retry_returns_the_first_result_and_changes_nothing()
    {
        Apply(Put("a"));
        var delete = Numbered(Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Text("a"), PrevKv = true }), 1);
        Apply(delete, isAwaited: false);
        Apply(Put("a"));

        var retry = Apply(delete);

        (retry.Revision, DeleteRangeResponse.Parser.ParseFrom(retry.Payload.Span).PrevKvs.Count, _store.Revision).ShouldBe((3, 1, 4));
    }

    [Fact]
    public void Forgotten_results_give_their_space_to_later_ones()
    {
        var writes = new DeduplicationTables();
        var payload = new byte[4096];
        for (var index = 1; index < 10_000; index++)
        {
            var write = new WriteAttempt("", new(1, index, Floor: index, Since: index - 1), new((UInt128)index, 0));
            var result = new CommandResult(0, null, index, payload);
            writes.Add(write, index, result);
            writes.Find(write with { Keyed = null }, isAuthenticated: true).ShouldBe(result);
            writes.Find(write with { Number = null }, isAuthenticated: true).ShouldBe(result);
            writes.Keys.ForgetUpTo(index);
        }
    }

    [Fact]
    public void An_error_is_final_too()
    {
        var put = Numbered(Put("a", lease: 7), 1);
        Apply(put).Error.ShouldBe(EtcdErrors.NoSuchLease);
        Apply(Command.Encode(CommandKind.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 60 })).IsSuccess.ShouldBeTrue();

        (Apply(put).Error, _store.Revision).ShouldBe((EtcdErrors.NoSuchLease, 1));
    }

    [Fact]
    public void A_write_that_spans_several_steps_is_remembered()
    {
        for (var i = 0; i < 2500; i++) Apply(Put($"k{i}"));
        var all = new DeleteRangeRequest { Key = Text("k"), RangeEnd = Text("l") };
        var delete = Numbered(Command.Encode(CommandKind.DeleteRange, all), 1);
        Apply(delete);

        DeleteRangeResponse.Parser.ParseFrom(Apply(delete).Payload.Span).Deleted.ShouldBe(2500);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(5_000)]
    [InlineData(50_000)]
    public void The_leader_and_its_followers_keep_the_same_result(int valueBytes)
    {
        var follower = NewStore();
        var read = new RequestOp { RequestRange = new() { Key = Text("a") } };
        var write = new RequestOp { RequestPut = new() { Key = Text("b") } };
        var txn = Numbered(Command.Encode(CommandKind.Txn, new TxnRequest { Success = { read, write } }), 1);
        foreach (var command in new[] { Put("a", new string('x', valueBytes)), txn })
        {
            Apply(command).IsSuccess.ShouldBeTrue();
            follower.Begin(_index, command, isAwaited: false);
        }

        StateStream.Of(follower).Bytes.ShouldBe(StateStream.Of(_store).Bytes);
        Apply(txn).Error.ShouldBe(valueBytes < ResultBudget.MaxPayloadBytes ? null : Rejection.ResponseNotKept.Error);
    }

    [Fact]
    public void Writes_may_arrive_in_any_order_until_the_floor_passes_them()
    {
        foreach (var number in new[] { 3, 1, 2 }) Apply(Numbered(Put("a"), number));
        new[] { 1, 2, 3 }.Select(number => Apply(Numbered(Put("a"), number)).Revision).ShouldBe([3, 4, 2]);

        Apply(Numbered(Put("a"), 5, floor: 3));

        new[] { 0, 2, 3 }.Select(number => Apply(Numbered(Put("a"), number)).Error)
            .ShouldBe([EtcdErrors.SessionExpired, EtcdErrors.SessionExpired, null]);
        _store.Revision.ShouldBe(5);
    }

    [Fact]
    public void A_late_copy_is_refused_after_its_session_has_expired_and_after_it_was_opened_again()
    {
        var first = Numbered(Put("a"), 1);
        Apply(first);
        Apply(DeduplicationTables.EncodeForget(sessionsUpTo: _index, keysUpTo: 0));

        Apply(first).Error.ShouldBe(EtcdErrors.SessionExpired);
        Apply(Numbered(Put("b"), 2, since: _index)).IsSuccess.ShouldBeTrue();
        (Apply(first).Error, _store.Revision).ShouldBe((EtcdErrors.SessionExpired, 3));
    }

    [Fact]
    public void A_write_from_the_future_is_refused() =>
        Apply(Numbered(Put("a"), 1, since: 2)).Error.ShouldBe(EtcdErrors.SessionExpired);

    [Theory]
    [InlineData(WriteSessions.MaxSessions + 1, 1)]
    [InlineData(1, WriteSessions.MaxResultsPerSession + 1)]
    [InlineData(5, (WriteSessions.MaxResults / 5) + 1)]
    public void Beyond_a_limit_the_oldest_write_is_forgotten_but_never_applied_again(int sessions, int writesEach)
    {
        var delete = Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Text("none") });
        for (var session = 1; session <= sessions; session++)
            for (var number = 1; number <= writesEach; number++)
                Apply(Numbered(delete, number, session: session, since: _index)).IsSuccess.ShouldBeTrue();

        Apply(Numbered(delete, 1)).Error.ShouldBe(EtcdErrors.SessionExpired);
        Apply(Numbered(Put("a"), writesEach, session: sessions)).Revision.ShouldBe(1, "the newest write is still known");
    }

    [Fact]
    public void A_session_and_a_key_belong_to_their_user()
    {
        Apply(Numbered(Put("a", caller: s_ann), 1));
        Apply(Keyed(Put("a", caller: s_ann), "key"));

        Apply(Numbered(Put("a", caller: s_ann with { User = "bob" }), 1)).Error.ShouldBe(EtcdErrors.SessionExpired);
        Apply(Keyed(Put("a", caller: s_ann with { User = "bob" }), "key")).Revision.ShouldBe(4);
        Apply(Keyed(Put("a", caller: s_ann with { CredentialRevision = 9 }), "key")).Revision.ShouldBe(3);
    }

    [Fact]
    public void A_key_names_one_successful_write_until_it_expires()
    {
        Apply(Keyed(Put("a", lease: 7), "key")).IsSuccess.ShouldBeFalse();
        Apply(Numbered(Keyed(Put("a"), "key"), 1)).Revision.ShouldBe(2);

        Apply(Numbered(Keyed(Put("a"), "key"), 1, session: 2)).Revision.ShouldBe(2);
        Apply(Keyed(Put("b"), "key")).Error.ShouldBe(Rejection.IdempotencyKeyReused.Error);
        Apply(DeduplicationTables.EncodeForget(sessionsUpTo: 0, keysUpTo: _index));
        Apply(Keyed(Put("b"), "key")).Revision.ShouldBe(3);
    }

    [Theory]
    [InlineData(FeatureLevel.KeyedRepeats - 1, 3)]
    [InlineData(FeatureLevel.KeyedRepeats, 2)]
    public void A_late_copy_of_a_repeated_write_has_no_effect_after_its_key_has_expired_if_the_level_allows(int level, long revision)
    {
        _store = new();
        _store.RaiseLevel(1, level);
        var repeated = Numbered(Keyed(Put("a"), "key"), 1);
        Apply(Keyed(Put("a"), "key"));
        Apply(repeated);
        Apply(DeduplicationTables.EncodeForget(sessionsUpTo: 0, keysUpTo: _index));

        (Apply(repeated).Revision, _store.Revision).ShouldBe((revision, revision));
    }

    [Fact]
    [Trait("Length", "medium")]
    public void A_full_table_refuses_new_keys_and_keeps_the_old_ones()
    {
        var delete = Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = Text("none") });
        for (var i = 0; i < IdempotencyKeys.MaxCount; i++) Apply(Keyed(delete, $"{i}"));

        (Apply(Keyed(Put("a"), "new")).Error, _store.Revision).ShouldBe((EtcdErrors.TooManyKeys, 1));
        Apply(Keyed(delete, "0")).IsSuccess.ShouldBeTrue();
    }

    [Fact]
    public void A_snapshot_keeps_sessions_and_keys()
    {
        Apply(Numbered(Put("gone"), 1, session: 9));
        Apply(DeduplicationTables.EncodeForget(_index, 0));
        ReadOnlyMemory<byte>[] writes =
        [
            Numbered(Put("a", caller: s_ann), 1, since: _index), Numbered(Put("b", lease: 7, caller: s_ann), 2, since: _index),
            Keyed(Put("c"), "key"), Numbered(Put("gone"), 1, session: 9),
        ];
        var (results, digest) = (writes.Select(write => Apply(write)).ToList(), ContentDigest.Compute(_store.View));

        _store = Restore(StateStream.Of(_store));

        ContentDigest.Compute(_store.View).ShouldBe(digest);
        writes.Select(write => Apply(write)).Select(result => (result.Error, result.Revision))
            .ShouldBe(results.Select(result => (result.Error, result.Revision)));
    }

    [Fact]
    public void A_truncated_table_is_damage()
    {
        Apply(Numbered(Keyed(Put("a"), "key"), 1));
        var bytes = StateStream.Of(_store).Bytes;

        for (var length = 0; length < bytes.Length; length++) Should.Throw<SnapshotDamagedException>(() => Restore(new(bytes[..length])));
    }

    [Fact]
    public void The_state_check_sees_a_different_session_once_it_is_sealed()
    {
        ulong? Hash(long session, long laterSession)
        {
            (_store, _index) = (NewStore(), 1);
            Apply(Numbered(Put("a"), 1, session: session));
            Apply(DeduplicationTables.EncodeForget(0, 0));
            Apply(Numbered(Put("later"), 1, session: laterSession));
            using var scan = new DigestScan(_store.View, revision: 2);
            scan.Advance(long.MaxValue).ShouldBeFalse();
            return scan.Finish();
        }

        Hash(1, 7).ShouldBe(Hash(1, 8));
        Hash(1, 7).ShouldNotBe(Hash(2, 7));
    }

    [Fact]
    public void An_envelope_is_an_unknown_command_below_its_level()
    {
        _store = new();

        Apply(Numbered(Put("a"), 1)).Error.ShouldBe(Rejection.UnknownCommand.Error);
        CommandSet.Current.GetLevel(Keyed(Put("a"), "key")).ShouldBe(FeatureLevel.WriteSessions);
    }

    private static KeyValueStore NewStore()
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, FeatureLevel.Current);
        return store;
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static ReadOnlyMemory<byte> Put(string key, string value = "", long lease = 0, Caller caller = default) =>
        Command.Encode(CommandKind.Put, new PutRequest { Key = Text(key), Value = Text(value), Lease = lease }, caller);

    private static ReadOnlyMemory<byte> Numbered(
        ReadOnlyMemory<byte> command, long number, long floor = 0, long session = 1, long since = 1) =>
        WriteEnvelope.AddNumber(command.Span, new(session, number, floor, since));

    private static ReadOnlyMemory<byte> Keyed(ReadOnlyMemory<byte> command, string key) =>
        WriteEnvelope.AddKey(command.Span, Encoding.UTF8.GetBytes(key));

    private CommandResult Apply(ReadOnlyMemory<byte> command, bool isAwaited = true)
    {
        var result = _store.Begin(++_index, command, isAwaited);
        for (; result is null; result = _store.Continue()) _store.Current.BackgroundWork?.Invoke();
        return result;
    }
}
