using ActorQuorum.Processors;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.Tests.StateMachine.Processors;

public sealed class ProcessorDraftTests
{
    /// <summary>A slow handler, or one on a former leader, still runs when the store applies later entries.</summary>
    [Fact]
    public void A_draft_does_not_see_what_the_store_puts_into_its_frozen_leaves()
    {
        var index = new KeyIndex();
        Put("older", "0");
        index.Seal();
        Put("a", "1");
        Put("b", "2");
        var frozen = index.Freeze();
        Put("a", "later");
        Put("b", "later");
        ProcessorHandler copy = (store, _) =>
        {
            store.Put("a", "own");
            return $"{store.Get("older")} {store.Get("a")} {store.Get("b")}";
        };
        var draft = new ProcessorDraft(frozen, frozen.Revision, new([new("copy", copy)]));

        var outcome = draft.Evaluate(ProcessFields.Of(ProcessFields.Encode("copy", default)), logIndex: 1);

        outcome.Result.ToStringUtf8().ShouldBe("0 own 2");

        void Put(Bytes key, Bytes value)
        {
            index.Put(key.Span, value.ToArray(), index.History.Revision + 1, isFinal: true);
            index.History.Close();
        }
    }
}
