using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.AkkaHosting.Persistence.Copying;
using Akka.Actor;

namespace ActorQuorum.AkkaHosting;

/// <summary>Migrates events and snapshots between another Akka.Persistence journal and ActorQuorum, in either direction.</summary>
public sealed class JournalCopy
{
    private JournalCopy()
    {
    }

    /// <summary>
    /// Copies all events and snapshots, and then verifies that both sides are equal. The copy preserves payload bytes, serializer IDs,
    /// manifests, order, sequence numbers, timestamps and tags, and the sequence number up to which events are deleted. It writes only
    /// what the target lacks, so you can call it again after a cancellation or an error.
    /// </summary>
    /// <param name="system">An actor system with the configuration of both sets of plugins, but without event adapters.</param>
    /// <param name="options">The source and the target. Nothing else may use the target until the copy is complete.</param>
    /// <param name="cancellationToken">Stops the copy.</param>
    /// <returns>The final counts.</returns>
    /// <exception cref="ArgumentException">An option or a plugin's setting is wrong. Nothing was copied.</exception>
    /// <exception cref="QuorumException">
    /// A projection has read the target, and <see cref="JournalCopyOptions.Projections"/> does not say what it should do.
    /// </exception>
    /// <exception cref="InvalidDataException">
    /// The two sides differ, an event or a snapshot cannot be copied unchanged, or the target would lack tags or events and
    /// <see cref="JournalCopyOptions.AcceptedLosses"/> does not allow that.
    /// </exception>
    public static async Task<JournalCopyProgress> RunAsync(
        ActorSystem system, JournalCopyOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        if (options.From.Journal == options.To.Journal) throw new ArgumentException("From and To name the same journal.", nameof(options));
        if (options is { From.SnapshotStore: not null, To.SnapshotStore: null })
            throw new ArgumentException("The source has a snapshot store, so the target needs one too.", nameof(options));

        // This adds Akka's own plugins to the configuration.
        Akka.Persistence.Persistence.Instance.Apply(system);
        var from = new CopySettings(system.Settings.Config, options.From, nameof(options.From));
        var to = new CopySettings(system.Settings.Config, options.To, nameof(options.To));
        from.Check();
        to.Check();
        var counter = new CopyProgressTracker(system.Log, options);
        var caller = (ExtendedActorSystem)system;
        var target = to.QuorumKeyPrefix is { } prefix ? PluginConnections.Of(system).GetRouter(prefix) : null;
        var projections = new CopyProjectionGuard(target, options.Projections, cancellationToken);

        // Raw bytes are copied in a second actor system, with its own instances of the plugins. That system cannot see the contents of an
        // in-memory plugin, so those are copied as objects.
        var copiesEventBytes = !options.CopiesObjects && !from.HasEventsInMemory && !to.HasEventsInMemory;
        var copiesSnapshotBytes =
            !options.CopiesObjects && options.From.SnapshotStore is not null && !from.HasSnapshotsInMemory && !to.HasSnapshotsInMemory;
        if (!copiesEventBytes && !copiesSnapshotBytes) return await CopyAsync(new(caller, caller, caller)).ConfigureAwait(false);

        // The source can contain serializer IDs that the caller's system does not configure. Such an ID is discovered only when a read
        // fails, so add it to the second system and restart the copy.
        for (HashSet<int> extraSerializerIds = []; ; counter.BeginAgain())
        {
            var rawSystem = RawPayloadSystem.Start(caller, [from, to], extraSerializerIds);
            var systems = new CopySystems(caller, copiesEventBytes ? rawSystem : caller, copiesSnapshotBytes ? rawSystem : caller);
            try
            {
                return await CopyAsync(systems).ConfigureAwait(false);
            }
            catch (Exception e) when (RawPayloadSystem.FindUnknownId(e) is { } id && !extraSerializerIds.Contains(id))
            {
                extraSerializerIds.Add(id);
            }
            catch (InvalidDataException e) when (copiesSnapshotBytes && RawPayloadSystem.NeedsObject(e))
            {
                // Restart, and copy the snapshots as objects. For a PersistentFSM snapshot that was stored without a serializer ID, Akka
                // needs the deserialized state and rejects the raw bytes.
                copiesSnapshotBytes = false;
            }
            finally
            {
                await rawSystem.Terminate().ConfigureAwait(false);
            }
        }

        Task<JournalCopyProgress> CopyAsync(CopySystems systems) =>
            new CopyRun(systems, options, counter, projections, cancellationToken).RunAsync();
    }
}
