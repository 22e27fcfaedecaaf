using ActorQuorum.Journals.Growth;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Projections;

/// <summary>Says why a projection needs a decision, and which command makes it. The programs and <c>aq</c> use the same words.</summary>
internal readonly record struct Remedies(string Name, string KeyPrefix)
{
    public string Command =>
        $"aq journal projections {Name}{(KeyPrefix == PersistenceKeys.DefaultPrefix ? "" : $" --key-prefix {KeyPrefix}")}";

    public string Restored => $"It has stopped after a restore, because its read model may contain lost events. {StopAndDecide}.";

    public string UnknownOffsets =>
        $"a restore has lost events that the projection has handled, or its offsets belong to another journal. {StopAndDecide}";

    public string SharedName =>
        "Another journal has used this name, so the read model may contain some of the events already. "
        + $"Empty it and run `{Command} --rebuild`, or choose a position with --from.";

    public string Gap =>
        "It lacks deleted events, because they exceeded its MaxKeptBytes, or their id was erased and imported. "
        + $"Repair the read model, and run `{Command} --continue`.";

    public string OtherStore =>
        "Its name is registered with offsets in another store, so no deleted events are retained for it. Use that Store, or another "
        + $"name. If that store is no longer used, run `{Command} --remove`, and then use --rebuild or --from.";

    private string Decide => $"Empty the read model and run `{Command} --rebuild`, or keep it with --continue.";

    private string StopAndDecide => $"Run `{Command} --stop`, empty the read model and use --rebuild, or keep it with --continue";

    public static string DescribeQuery(string? tag) => tag is null ? "all events" : $"the tag '{tag}'";

    /// <summary>Returns null if a projection with this query may work, once it has carried out its order.</summary>
    public string? FindHalt(Registration stored, string? tag)
    {
        if (stored.HasOrder || stored.Slot.MaxKeptBytes == 0 || stored.Slot.Tag == tag) return FindStop(stored);
        var changed = $"Its read model was built from {DescribeQuery(stored.Slot.Tag)}, but this replica reads {DescribeQuery(tag)}. "
            + "First stop all replicas with the former query.";
        return FindStop(stored) is { } stop ? $"{stop} {changed}" : $"{changed} {StopAndDecide}.";
    }

    private string? FindStop(Registration stored) => stored switch
    {
        { Halt: Halt.AfterImport } => $"It has stopped after an import, which can repeat events that it has handled. {StopAndDecide}.",
        { Halt: Halt.Removed } => $"It was removed, and can lack the events that were deleted since. {StopAndDecide}.",
        { Halt: not Halt.None } => $"An operator has stopped it. {Decide}",
        { HasOrder: true } => stored.OrderedIn == stored.RaftId ? null : Restored,
        _ => null,
    };
}
