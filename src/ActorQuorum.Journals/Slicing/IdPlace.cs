using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;

namespace ActorQuorum.Journals.Slicing;

/// <summary>The newest record of an id, and the cluster that has it. That is the owner of its slice, once the move has settled.</summary>
internal sealed record IdPlace(JournalView View, JournalPart Part, KeyName Id, IdRecord Record)
{
    public bool IsAtOwner => Part == View.GetOwner(Id);

    public static Task<IdPlace> FindAsync(JournalRouter router, KeyName id, bool isUrgent, CancellationToken cancellationToken) =>
        router.RunAsync(view => FindAsync(router, view, id, isUrgent, cancellationToken), cancellationToken);

    /// <summary>Returns an empty record at the owner for a new id.</summary>
    public static async Task<IdPlace> FindAsync(
        JournalRouter router, JournalView view, KeyName id, bool isUrgent, CancellationToken cancellationToken)
    {
        var chain = view.GetChain(id);
        foreach (var part in chain)
        {
            var reads = await ConfirmedReads.OpenAsync(router, view, part, isUrgent, cancellationToken).AnyContext();
            var record = await reads.ReadRecordAsync(id, cancellationToken).AnyContext();
            if (record.CreatedAt != 0) return new(view, part, id, record);
            if (reads.IsSettled(id)) break;
        }

        return new(view, chain[0], id, IdRecord.None);
    }

    public IdPlace RequireNotErasing() => Record.IsErasing ? throw RecordErrors.Erasing() : this;
}
