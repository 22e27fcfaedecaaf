using System.Collections.Concurrent;
using ActorQuorum.Commands;
using ActorQuorum.Journals;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.StateMachine.Appends;
using Akka.Persistence;

namespace ActorQuorum.AkkaHosting.Persistence.Snapshots;

/// <summary>Saves a snapshot in the cluster that has its slice, and finds earlier ones along the slice's chain.</summary>
internal sealed class SlicedSnapshots(JournalRouter router, int chunkBytes)
{
    private readonly ConcurrentDictionary<JournalPart, StoredSnapshots> _parts = [];

    public Task SaveAsync(SnapshotMetadata metadata, Payload payload, CancellationToken cancellationToken) => router.RunAsync(
        async view =>
        {
            var owner = view.GetOwner(KeyName.Of(metadata.PersistenceId));
            if (owner.IsMapped) await router.AgreeAsync(view, owner, cancellationToken).ConfigureAwait(false);
            await Open(owner).SaveAsync(metadata, payload, cancellationToken).ConfigureAwait(false);

            // A cluster without a share takes any transaction.
            if (owner.IsMapped) await router.VerifyAsync(owner, cancellationToken).ConfigureAwait(false);
            return true;
        },
        cancellationToken);

    /// <summary>Returns the match from the newest cluster that has one.</summary>
    public Task<(SnapshotMetadata Metadata, Payload Payload)?> LoadAsync(
        string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) => router.RunAsync(
        async view =>
        {
            foreach (var part in view.GetChain(KeyName.Of(persistenceId)))
            {
                var found = await Open(part).LoadAsync(persistenceId, criteria, cancellationToken).ConfigureAwait(false);
                await router.ConfirmAsync(view, part, cancellationToken).ConfigureAwait(false);
                if (found is not null) return found;
            }

            return null;
        },
        cancellationToken);

    /// <summary>The oldest cluster goes first, so that an interruption uncovers no older snapshot.</summary>
    public Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        router.RunAsync(
            async view =>
            {
                var id = KeyName.Of(persistenceId);
                await router.ConfirmAsync(view, view.GetOwner(id), cancellationToken).ConfigureAwait(false);
                foreach (var part in view.GetChain(id).Reverse())
                {
                    if (part != view.GetOwner(id))
                    {
                        await router.ConfirmAsync(view, part, cancellationToken).ConfigureAwait(false);
                        if (!await Open(part).HasAsync(persistenceId, criteria, cancellationToken).ConfigureAwait(false)) continue;
                        await DeleteNotes.WriteAsync(view, part, id, cancellationToken).ConfigureAwait(false);
                    }

                    await Open(part).DeleteAsync(persistenceId, criteria, cancellationToken).ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);

    /// <inheritdoc cref="SnapshotUploads.SweepAsync"/>
    public async Task SweepAsync(CancellationToken cancellationToken)
    {
        var view = await router.GetViewAsync(cancellationToken).ConfigureAwait(false);
        await Task.WhenAll(view.Parts.Select(part => Open(part).Uploads.SweepAsync(cancellationToken))).ConfigureAwait(false);
    }

    private StoredSnapshots Open(JournalPart part) =>
        _parts.GetOrAdd(part, static (part, chunkBytes) => new(part.Other, new(part.Urgent), part.Keys, chunkBytes), chunkBytes);
}
