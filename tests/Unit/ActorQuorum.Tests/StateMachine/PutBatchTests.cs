using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.StateMachine.Auth;
using ActorQuorum.Tests.Values;
using Google.Protobuf;

namespace ActorQuorum.Tests.StateMachine;

public sealed class PutBatchTests
{
    public static TheoryData<int> Seeds => [.. Enumerable.Range(1, 12)];

    [Fact]
    public void A_put_with_the_number_of_its_batch_happens_once()
    {
        var store = new KeyValueStore();
        store.RaiseLevel(1, FeatureLevel.Current);
        var number = new WriteNumber(1, 1, 0, 0);
        var put = WriteEnvelope.AddNumber(StringCommands.Put("a", "").Span, number);
        var batch = WriteEnvelope.AddNumber(PutBatch.Encode([put], next => next), number with { IsFromNode = true });

        store.Apply(2, batch).Error.ShouldBeNull();
        store.Apply(3, batch);
        store.Apply(4, put).Error.ShouldBeNull();

        store.Revision.ShouldBe(2);
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    public void Each_put_has_the_result_and_the_effect_that_it_has_alone(int seed)
    {
        var random = new Random(seed);
        var (alone, batched) = (CreateStore(), CreateStore());
        Caller[] callers = [batched.GetCaller("ann"), batched.GetCaller("root"), Caller.Process, default, new(CallerKind.User, "ann", 99)];
        var sent = new List<ReadOnlyMemory<byte>>();
        for (long index = 100; index < 130; index++)
        {
            var puts = Enumerable.Range(0, random.Next(2, 40)).Select(_ => Draw()).ToArray();
            var results = PutResults.Decode(batched.Store.Apply(index, Batch(puts)), puts.Length);

            results.ShouldBe(puts.Select(put => alone.Store.Apply(index, put)));
            if (random.Next(10) > 0) continue;
            var alarm = new AlarmRequest { Action = (AlarmRequest.Types.AlarmAction)random.Next(1, 3), Alarm = AlarmType.Nospace };
            foreach (var fixture in new[] { alone, batched }) fixture.Apply(CommandKind.Alarm, alarm, Caller.Process).Error.ShouldBeNull();
        }

        // The snapshot has sessions that were last used in the same entry.
        ContentDigest.Compute(StoreHelpers.Restore(StateStream.Of(batched.Store)).View).ShouldBe(ContentDigest.Compute(alone.Store.View));

        ReadOnlyMemory<byte> Draw()
        {
            if (sent.Count > 0 && random.Next(6) == 0) return sent[random.Next(sent.Count)];
            var user = random.Next(4) == 0 ? random.Next(callers.Length) : 0;
            var put = Put($"{"ab"[random.Next(8) / 7]}{random.Next(9)}", $"{sent.Count}", callers[user]);
            sent.Add(random.Next(2) == 0 ? put : WriteEnvelope.AddNumber(put.Span, new(user + 1, sent.Count, sent.Count / 2, Since: 1)));
            return sent[^1];
        }
    }

    [Theory]
    [Trait("Kind", "search")]
    [MemberData(nameof(Seeds))]
    public void A_batch_over_index_files_reads_first_and_then_changes_all_keys(int seed)
    {
        var random = new Random(seed);
        var (alone, batched) = (IndexFixture.Create(), IndexFixture.Create());
        var batches = 0;
        for (; batches < 12; batches++)
        {
            var puts = Enumerable.Range(0, random.Next(2, 60))
                .Select(_ => StringCommands.Put(ValueFixture.Key(random.Next(200)), new string('v', random.Next(300)))).ToArray();
            foreach (var put in puts) alone.Apply(put);
            batched.Apply(Batch(puts))!.Payload.IsEmpty.ShouldBeTrue();
            var delete = StringCommands.Delete(ValueFixture.Key(random.Next(200)));
            foreach (var fixture in new[] { alone, batched })
            {
                fixture.Apply(delete);
                fixture.Publish();
                if (batches % 3 == 0) fixture.Flush();
            }
        }

        batched.Forks.ShouldBeInRange(1, 2 * batches);
        batched.BytesReadWhileApplying.ShouldBe(0);
        batched.Digest.ShouldBe(alone.Digest);
        batched.Store.View.Keys.Sizes.ShouldBe(alone.Store.View.Keys.Sizes);
    }

    [Fact]
    public void A_repeated_batch_returns_the_first_results()
    {
        var fixture = CreateStore();
        var ann = fixture.GetCaller("ann");
        var puts = Batch(Put("a1", "", ann), Put("b", "", ann), Put("a2", "", ann));
        var batch = WriteEnvelope.AddNumber(puts.Span, new(Session: 1, 0, 0, Since: 1) { IsFromNode = true });
        fixture.Store.Apply(100, batch);

        var results = PutResults.Decode(fixture.Store.Apply(101, batch), 3);

        results.Select(result => (result.Revision, result.Error)).ShouldBe([(2, null), (2, EtcdErrors.Denied), (3, null)]);
        fixture.Store.Revision.ShouldBe(3);
    }

    [Fact]
    public void Only_plain_puts_are_batched_and_only_members_send_batches()
    {
        var key = ByteString.CopyFromUtf8("a");
        PutRequest[] others =
        [
            new() { Key = key, Lease = 1 }, new() { Key = key, PrevKv = true }, new() { Key = key, IgnoreValue = true },
            new() { Key = key, IgnoreLease = true }, new(), new() { Key = key, Value = ByteString.CopyFrom(new byte[3000]) },
            new() { Key = ByteString.CopyFromUtf8("akka-persistence/journal") },
        ];
        var plain = Put("a", "", Caller.Process);

        others.ShouldAllBe(put => !PutBatch.CanContain(Command.Encode(CommandKind.Put, put, default)));
        (PutBatch.CanContain(plain), PutBatch.CanContain(WriteEnvelope.AddKey(plain.Span, "key"u8))).ShouldBe((true, false));
        new KeyValueStore().Commands.Validate(Batch(plain), out _).ShouldNotBeNull();
        new KeyValueStore().Commands.Validate(Batch(plain), out _, isFromMember: true).ShouldBeNull();
        CommandSet.Current.GetLevel(Batch(plain)).ShouldBe(FeatureLevel.PutBatches);
    }

    [Fact]
    public void A_damaged_batch_refuses_only_what_it_cannot_read()
    {
        var store = CreateStore().Store;
        var put = Put("a", "1", Caller.Process);

        var results = PutResults.Decode(store.Apply(100, Batch(put, StringCommands.Delete("a"), put, put)[..^1]), 4);

        results.Select(result => result.Error).ShouldBe([null, EtcdErrors.Malformed, null, EtcdErrors.Malformed]);
    }

    private static AuthFixture CreateStore()
    {
        var fixture = AuthFixture.Enabled();
        fixture.Store.RaiseLevel(1, FeatureLevel.Current);
        fixture.Add("ann", (KeyAccess.Write, "a", "b"));
        return fixture;
    }

    private static ReadOnlyMemory<byte> Batch(params ReadOnlyMemory<byte>[] puts) =>
        PutBatch.Encode<ReadOnlyMemory<byte>>(puts, put => put);

    private static ReadOnlyMemory<byte> Put(string key, string value, Caller caller) => Command.Encode(
        CommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) }, caller);
}
