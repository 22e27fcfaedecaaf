using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Etcd;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;
using ActorQuorum.Tests.Lsm;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.StateMachine.Transactions;
using ActorQuorum.Tests.Values;

namespace ActorQuorum.PropertyTests.Commands;

/// <summary>
/// A write meets a corrupt value on one of two members. The value is then repaired, omitted from the response or discarded, or a snapshot
/// arrives. Afterwards the members must agree, and a retry must change nothing.
/// </summary>
internal sealed class CorruptValueWrites(Random random, bool hasIndexFiles)
{
    private readonly ValueFixture _fixture = IndexFixture.Create(
        processors: Drive.Register(Copy, () => Assert.Fail("The handler is blamed.")));
    private readonly KeyValueStore _intact = new KeyValueStore(processors: Drive.Register(Copy)).Load();

    private KeyValueStore Store => _fixture.Store;

    [PropertyTest("corrupt-value-writes", seeds: 6)]
    public static void Members_agree_after_a_write_meets_a_corrupt_value(ulong seed) =>
        new CorruptValueWrites(new((int)seed), seed % 2 == 0).Run();

    private static Bytes Copy(ProcessorTransaction store, Bytes key)
    {
        store.Put("first", key);
        try
        {
            store.Put("copy", store.Get(key)!.Value);
        }
        catch (IOException) when (store.Revision % 2 == 0)
        {
            store.Put("copy", "missing");
        }

        return key;
    }

    private void Run()
    {
        foreach (var command in Drive.EnableAuth()) Apply(command);
        for (var step = 0; step < 120; step++)
        {
            var key = random.Pick("a", "b", "c", "d");
            var lease = 1 + random.Next(2);
            Apply(LeaseRequests.Grant(lease, 60, Caller.Process));
            Apply(Drive.Encode(Txns.Put(key, ValueFixture.Text($"{step}", 200), lease: lease), Caller.Process));
            _fixture.Values.WriteBuffer.WriteAll();
            if (hasIndexFiles && random.OneIn(3)) _fixture.Flush();
            if (hasIndexFiles && random.OneIn(10)) _fixture.Merge();
            if (random.OneIn(5)) Apply(LeaseRequests.Revoke(lease, Store.View.Auth.Users["ann"].ToCaller()));
            else MeetDamage(key);
            _fixture.Publish();
            (_fixture.Digest, _fixture.Memory.ReservedBytes, Store.Current.IsUnfinished)
                .ShouldBe((ContentDigest.Compute(_intact.View), 0, false));
        }
    }

    private void Apply(ReadOnlyMemory<byte> command) => _fixture.Apply(command).ShouldEqual(_intact.Apply(_fixture.Index, command));

    private ReadOnlyMemory<byte> PickWrite(string key, bool needsValue)
    {
        if (needsValue && random.OneIn(2)) return Drive.Process(key, Caller.Process);
        var operation = needsValue
            ? Txns.Nested([Txns.Value(key, Compare.Types.CompareResult.Greater, "<")], [Txns.Put(key)])
            : random.Pick(Txns.Put(key, "", true), Txns.Delete(key, random.Pick("", "d0"), true), Txns.Nested(Txns.Get(key)));
        return Drive.Encode(random.OneIn(2) ? operation : Txns.Nested(Txns.Put("first"), operation), Caller.Process);
    }

    private void MeetDamage(string key)
    {
        var needsValue = random.OneIn(2);
        var command = WriteEnvelope.AddNumber(PickWrite(key, needsValue).Span, new(1, _fixture.Index, _fixture.Index, 0));
        var version = _fixture.Find(key);
        var location = version.Reference!.Value.Location;
        var before = Store.Revision;
        CheckLostKey(version);
        Flip();
        _fixture.Apply(command).ShouldBeNull();
        while (random.OneIn(3)) Store.Finish(Store.Continue()).ShouldBeNull();
        (version.IsSame(Store.Current.BlockingValue), Store.Current.IndexFailure, Store.View.Revision).ShouldBe((true, null, before));

        Store.Current.IsResponseOmitted = random.OneIn(2);
        var result = Store.Current.IsResponseOmitted ? Store.Finish(Store.Continue()) : null;
        Flip();
        if (result is null)
        {
            (needsValue || !Store.Current.IsResponseOmitted).ShouldBeTrue("only the answer needs the value");
            Unblock(command, version);
        }
        else
        {
            result.Error.ShouldStartWith(EtcdErrors.TookEffect);
            (needsValue, result.Revision).ShouldBe((false, _intact.Apply(_fixture.Index, command).Revision));
        }

        if (random.OneIn(2)) _fixture.Apply(command)!.Revision.ShouldBe(_intact.Apply(_fixture.Index, command).Revision);

        void Flip() => _fixture.Disk.FlipBit(_fixture.Values.Files.GetPath(ValueFiles.GetNumber(location)), (uint)location);
    }

    /// <summary>The operator must learn whether giving up costs the key or only its history. A copy elsewhere is not in use.</summary>
    private void CheckLostKey(KeyVersion newest)
    {
        var view = Store.View;
        var versions = view.Keys.Versions().Where(version => version.IsLive && version.HasKey(newest.Key)).Take(2).ToList();
        var lost = random.Pick(versions);
        LostKey.Group(view, [lost]).ShouldHaveSingleItem().IsCurrent.ShouldBe(lost.IsSame(newest));
        var reference = newest.Reference!.Value;
        var moved = KeyVersion.Restored(newest.Key, newest.ModRevision, 1, newest.Version, reference with { Location = 1 }, 0);
        var older = KeyVersion.Restored(newest.Key, newest.ModRevision - 1, 1, newest.Version, reference, 0);
        (LostKey.IsInUse(view, moved), LostKey.Group(view, [older])[0].IsCurrent).ShouldBe((false, false));
    }

    private void Unblock(byte[] command, KeyVersion version)
    {
        switch (random.Next(4))
        {
            case 0:
                _intact.Apply(_fixture.Index, command);
                Store.Install(_intact);
                break;
            case 1 or 2:
                var lost = random.Few(2, () => (version.Key, version.ModRevision));
                var refusal = Rejection.ValueLost.At(Store.Revision);
                Store.Finish(lost.Length == 0 ? Store.RejectBlocked() : Store.RejectAndDiscardLostValues(_fixture.Index, command, lost))
                    .ShouldEqual(refusal);
                _intact.Finish(_intact.RejectAndDiscardLostValues(_fixture.Index, command, lost)).ShouldEqual(refusal);
                (Store.View.Keys.FindLive(version.Key) is not null).ShouldBe(lost.Length == 0);
                LostKey.IsInUse(Store.View, version).ShouldBe(lost.Length == 0);
                break;
            default:
                Store.Current.IsResponseOmitted = false;
                Store.Finish(Store.Continue()).ShouldEqual(_intact.Apply(_fixture.Index, command));
                break;
        }
    }
}
