using ActorQuorum.Journals.Projections;
using ActorQuorum.Journals.Slicing;

namespace ActorQuorum.AkkaHosting.Persistence.Copying;

/// <summary>
/// Gives a <see cref="JournalCopy"/> the rule of an import for the projections of its target (see <see cref="ImportGuard"/>). Each check
/// runs once, before the first write that needs it, so that a copy with nothing to add needs no choice.
/// </summary>
/// <param name="target">The target journal, or null if it is not ActorQuorum's.</param>
/// <param name="choice">The user's choice.</param>
/// <param name="stop">Stops the copy.</param>
internal sealed class CopyProjectionGuard(JournalRouter? target, ProjectionsOnImport choice, CancellationToken stop)
{
    private const string Remedy = "If the events are new to them, set Projections to Deliver. Otherwise set it to Stop, and rebuild them";

    // The tags of the events are not known in advance, so they count for every query.
    private readonly Lazy<Task> _events = new(() => ApplyAsync(target, choice, new(HasTag: _ => true), stop));
    private readonly Lazy<Task> _deletes = new(() => ApplyAsync(target, choice, new(HasTag: _ => false, LacksDeletedEvents: true), stop));

    public Task BeforeEventsAsync() => _events.Value;

    /// <summary>Call this before copying a persistence ID whose first events are deleted.</summary>
    public Task BeforeTruncatedIdAsync(string persistenceId) =>
        DeletedEvents.IsOfSharding(persistenceId) ? Task.CompletedTask : _deletes.Value;

    private static Task ApplyAsync(JournalRouter? target, ProjectionsOnImport choice, AddedEvents added, CancellationToken stop) =>
        target is null ? Task.CompletedTask : new ImportGuard(target, choice, Remedy).ApplyAsync([added], stop);
}
