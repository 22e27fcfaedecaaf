using ActorQuorum.JournalFormats;
using ActorQuorum.Journals.ScaleOut;

namespace ActorQuorum.Journals.Projections;

/// <summary>
/// The messages that explain why a projection needs an operator's decision, and which <c>aq journal projections</c> command resolves it.
/// The application and <c>aq</c> share them, so that both use the same words.
/// </summary>
internal readonly record struct OperatorAdvice(string Name, string KeyPrefix)
{
    public string Command =>
        $"aq journal projections {Name}{(KeyPrefix == PersistenceKeys.DefaultPrefix ? "" : $" --key-prefix {KeyPrefix}")}";

    public string Restored =>
        "It has stopped after a restore or a start from copied data directories, because its read model may contain lost events. "
        + $"{StopAndDecide}.";

    public string NoDatabaseOffset =>
        $"it has handled events for which its database has no offset in the table {OffsetTable.Name}. "
        + $"{StopAndDecide} if it is up to date";

    public string DatabaseTooOld =>
        $"its database has returned to an offset after which events were deleted or erased, so it cannot catch up. {StopAndDecide}";

    public string UnknownOffsets =>
        $"a restore has lost events that the projection has handled, or its offsets belong to another journal. {StopAndDecide}. "
        + "If the events were copied here from another journal, keep it with `--from end` instead";

    public string SharedName =>
        "Another journal has used this name, so the read model may contain some of the events already. "
        + $"Empty it and run `{Command} --rebuild`, or choose a position with --from.";

    private string Gap =>
        "It lacks deleted events or erasure notices, usually because they exceeded its MaxKeptBytes. "
        + $"Repair the read model, and run `{Command} --continue`.";

    private string LacksDeletedEvents =>
        "Actors had deleted events before it could read them, so its read model may be incomplete. If it needs none of them, set "
        + $"AcceptsDeletedEvents in its options, or run `{Command} --continue`. Otherwise fill the read model in another way.";

    public string OtherStore =>
        "Its name is registered with offsets in another store, so no deleted events are retained for it. Use that Store, or another "
        + $"name. If that store is no longer used, run `{Command} --remove`, and then use --rebuild or --from.";

    public string Abandoned =>
        "No replica runs it, but the journal retains deleted events for it, which count against the quota. "
        + $"If it was renamed or is no longer used, run `{Command} --remove`.";

    private string ChangedQuery =>
        $"Its query has changed, so its read model lacks the events that it passed under another query. After the deploy: {StopAndDecide}.";

    private string MissedErasedEvents =>
        "Events were erased before it had handled them, or it has missed the notice of an erasure. Its read model may lack events, "
        + "or keep data of an erased persistence ID. "
        + $"Correct that, and run `{Command} --continue`.";

    private string Decide => $"Empty the read model and run `{Command} --rebuild`, or keep it with --continue.";

    private string StopAndDecide => $"Run `{Command} --stop`, empty the read model and use --rebuild, or keep it with --continue";

    public static string DescribeQuery(string? tag) => tag is null ? "all events" : $"the tag '{tag}'";

    /// <summary>Explains why a replica whose query has the tag <paramref name="tag"/> does no work.</summary>
    public string DescribeOtherQuery(string? tag, ProjectionRegistration registration) =>
        $"This replica does no work, because it reads {DescribeQuery(tag)}, but the projection is registered for "
        + FormattableString.Invariant(
            $"{DescribeQuery(registration.Subscription.Tag)} with Version {registration.Version}. If its query is meant, ")
        + $"raise Version in its options, or run `{Command} {(tag is null ? "--all-events" : $"--tag {tag}")}` "
        + "with --continue or --rebuild.";

    /// <summary>Returns the reasons why the read model may be wrong that do not stop the projection, or null.</summary>
    public string? FindDefects(IReadOnlyCollection<ProjectionRegistration> registrations)
    {
        var defects = registrations.Aggregate(ReadModelDefects.None, (all, registration) => all | registration.Defects);
        List<string> found = [];
        if (registrations.Any(registration => registration.HasGap)) found.Add(Gap);
        if (defects.HasFlag(ReadModelDefects.ChangedQuery)) found.Add(ChangedQuery);
        if (defects.HasFlag(ReadModelDefects.MissedErasedEvents)) found.Add(MissedErasedEvents);
        if (defects.HasFlag(ReadModelDefects.LacksDeletedEvents)) found.Add(LacksDeletedEvents);
        return found.Count == 0 ? null : $"{string.Join(' ', found)} After a --stop, the first --continue only resumes it.";
    }

    /// <summary>
    /// Returns why the projection must stay stopped, or null if it may run once any pending resume request has been carried out. The result
    /// depends only on the registration, so all replicas agree.
    /// </summary>
    public string? DescribeStop(ProjectionRegistration registration) => registration switch
    {
        { StopReason: StopReason.AfterImport } =>
            $"It has stopped after an import, which can repeat events that it has handled. {StopAndDecide}.",
        { StopReason: StopReason.Removed } => $"It was removed, and can lack the events that were deleted since. {StopAndDecide}.",
        { StopReason: not StopReason.None } => $"An operator has stopped it. {Decide}",
        { HasResumeRequest: true } => registration.ResumeRaftClusterId == registration.RaftClusterId ? null : Restored,
        _ => null,
    };
}
