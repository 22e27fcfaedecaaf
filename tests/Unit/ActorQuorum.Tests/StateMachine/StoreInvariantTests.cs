using ActorQuorum.Core;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>A wrong state of the MVCC store, its LSM tree or its leases fails at once, and names what is wrong.</summary>
public sealed class StoreInvariantTests
{
    private const long LeaseId = 7;

    private readonly KeyIndex _index = new() { Leases = LeaseTable.Empty.With(LeaseId, ttlSeconds: 60) };

    public StoreInvariantTests() => _index.Put("a"u8, new byte[1], revision: 2, LeaseId);

    [Fact]
    public void A_published_revision_gets_no_more_changes()
    {
        _index.History.Close();

        ShouldViolate(() => _index.Put("b"u8, default, revision: 2), "readers already see revision 2");
    }

    [Fact]
    public void A_revision_that_is_partly_closed_gets_no_more_changes()
    {
        _index.Put("b"u8, default, revision: 2);
        _index.History.Close(limit: 1).ShouldBeFalse();

        ShouldViolate(() => _index.Put("c"u8, default, revision: 2), "already being closed");
    }

    [Fact]
    public void Nothing_overtakes_the_revision_in_progress()
    {
        ShouldViolate(() => _index.History.SkipTo(100), "revisions were skipped during a revision");
        ShouldViolate(_index.History.AddEmptyRevision, "an empty revision was added during a revision");
        ShouldViolate(() => _index.Adopt(_index.Fork()), "a fork was adopted during a revision");
    }

    [Fact]
    public void A_compaction_removes_no_live_key() =>
        ShouldViolate(() => _index.RemoveDeleted(_index.FindLive("a"u8)!), "has existed since revision 2");

    [Fact]
    public void The_history_is_never_ahead_of_the_store()
    {
        var state = new StoreState(new KeyValueStore().Limits);
        state.Index.Put("a"u8, default, revision: 5);

        ShouldViolate(state.AdvanceRevision, "changes of revision 5, but the store is at revision 2");
    }

    [Fact]
    public void The_store_is_never_compacted_beyond_its_revision() =>
        ShouldViolate(() => new KeyValueStore().Compactions.CompactTo(2), "cannot compact to revision 2");

    [Fact]
    public void A_lease_never_counts_fewer_keys_than_it_has()
    {
        _index.Leases = _index.Leases.Replace(new(LeaseId, 60, KeyCount: 0));

        ShouldViolate(() => _index.Delete(_index.FindLive("a"u8)!, revision: 3), "detached from lease 7, which counts no keys");
    }

    [Fact]
    public void A_revoke_must_find_all_keys_that_the_lease_counts()
    {
        _index.History.Close();
        _index.Leases = _index.Leases.Replace(new(LeaseId, 60, KeyCount: 2));
        var store = new KeyValueStore();
        store.ReplaceState(new(_index, Revision: 2, Compacted: 0, AuthState.Initial, AlarmSet.None, Level: 1));

        ShouldViolate(() => store.Apply(1, LeaseRequests.Revoke(LeaseId)), "count 2 keys, but 1 are attached");
    }

    [Fact]
    public void A_lease_has_one_countdown()
    {
        var clock = new LeaseClock();
        var grant = new LeaseChanges(ReplacesAll: false, [new(LeaseChangeKind.Granted, LeaseId, TtlSeconds: 60)]);
        clock.Apply(grant, TimeSpan.Zero);

        ShouldViolate(() => clock.Apply(grant, TimeSpan.Zero), "lease 7 was granted while it exists");
    }

    private static void ShouldViolate(Action action, string message) =>
        Should.Throw<InvariantViolationException>(action).Message.ShouldContain(message);
}
