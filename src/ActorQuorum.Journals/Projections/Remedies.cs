using ActorQuorum.Journals.Growth;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Projections;

/// <summary>Says why a projection needs a decision, and which command makes it. The programs and <c>aq</c> use the same words.</summary>
internal readonly record struct Remedies(string Name, string KeyPrefix)
{
    public string Command =>
        $"aq journal projections {Name}{(KeyPrefix == PersistenceKeys.DefaultPrefix ? "" : $" --key-prefix {KeyPrefix}")}";

    public string Restored => $"It has stopped after a restore, because its view can have events that are lost. {StopAndDecide}.";

    public string UnknownOffsets =>
        $"a restore has lost events that the projection has handled, or its offsets belong to another journal. {StopAndDecide}";

    public string SharedName =>
        "Another journal has used this name, so the view may have some of the events already. "
        + $"Empty it and run `{Command} --rebuild`, or choose a position with --from.";

    public string Gap =>
        $"It lacks deleted events, because they exceeded its MaxKeptBytes. Repair the view, and run `{Command} --continue`.";

    private string Decide => $"Empty the view and run `{Command} --rebuild`, or keep the view with --continue.";

    private string StopAndDecide => $"Run `{Command} --stop`, empty the view, and use --rebuild. Or keep the view with --continue";

    public static string DescribeQuery(string? tag) => tag is null ? "all events" : $"the tag '{tag}'";

    /// <summary>Returns null if a projection with this query may work, once it has carried out its order.</summary>
    public string? FindHalt(Registration stored, string? tag) => stored switch
    {
        { Halt: Halt.AfterImport } => $"It has stopped after an import, which can repeat events that its view has. {StopAndDecide}.",
        { Halt: Halt.Removed } => $"It was removed, and can lack the events that were deleted since. {StopAndDecide}.",
        { Halt: not Halt.None } => $"An operator has stopped it. {Decide}",
        { HasOrder: true } => stored.OrderedIn == stored.RaftId ? null : Restored,
        { Slot.MaxKeptBytes: > 0 } when stored.Slot.Tag != tag =>
            $"Its view was made from {DescribeQuery(stored.Slot.Tag)}, but this program reads {DescribeQuery(tag)}. "
            + $"First stop all programs with the former query. {StopAndDecide}.",
        _ => null,
    };
}
