using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Tests.Journals.Fakes;

namespace ActorQuorum.Tests.Journals;

/// <summary>The first and the last replicated command of an erasure.</summary>
[Trait("Kind", "gate")]
public sealed class ErasureStepTests : VirtualTimeTests
{
    private static readonly PersistenceKeys s_keys = new("j");
    private static readonly KeyName s_id = KeyName.Of("a");

    private readonly KeyValueStore _store = new();
    private long _index;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Below_their_level_the_steps_are_rejected_as_they_were_in_stored_logs(bool isFirst)
    {
        IJournalStep step = isFirst ? new AnnounceErasureStep("a", s_id, ModifiedAt: null) : new AwaitRepairStep(s_id, Tags: 0);
        _store.RaiseLevel(++_index, FeatureLevel.JournalLosses - 1);

        _store.Apply(++_index, Encode(step)).Error.ShouldBe(Rejection.MalformedMessage.Error);

        _store.Commands.GetLevel(Encode(step)).ShouldBe(FeatureLevel.JournalLosses);
    }

    [Fact]
    public void A_repair_begins_only_on_the_compared_record_and_ends_only_an_erasure()
    {
        _store.RaiseLevel(++_index, FeatureLevel.Current);

        Apply(new AnnounceErasureStep("a", s_id, ModifiedAt: 7)).ShouldBe(ChangeResult.Outdated);
        Apply(new AwaitRepairStep(s_id, Tags: 0)).ShouldBe(ChangeResult.Outdated);
        for (var repair = 0; repair <= Repair.MaxCount; repair++)
        {
            Apply(new AnnounceErasureStep("a", s_id, ModifiedAt: repair == 0 ? 0 : _store.Revision)).ShouldBe(ChangeResult.Done);
            Apply(new AwaitRepairStep(s_id, Tags: repair)).ShouldBe(ChangeResult.Done);
        }

        var stored = _store.View.Keys.FindLive(s_keys.Repairs.Span).ShouldNotBeNull();
        var repairs = Repair.DecodeAll(s_keys, stored.Value.Span);
        repairs.Select(repair => (int)repair.Tags).ShouldBe(Enumerable.Range(1, Repair.MaxCount));
        repairs.Select(repair => repair.Offset).ShouldBeInOrder();
    }

    private static ReadOnlyMemory<byte> Encode(IJournalStep step) =>
        Command.Encode(CommandKind.ChangeJournal, new JournalChange(s_keys, 0, step).Encode().Written, default);

    private ChangeResult Apply(IJournalStep step) => (ChangeResult)_store.Apply(++_index, Encode(step)).Payload.Span[0];
}
