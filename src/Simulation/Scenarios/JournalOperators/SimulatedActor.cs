using System.Runtime.InteropServices;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Proofs.JournalOperators;

/// <summary>
/// Emulates one incarnation of a persistent actor for <see cref="JournalOperatorRun"/>, by making the same journal and snapshot calls as
/// the Akka.Persistence plugins. Each event is a serial number, and the state is the list of events so far.
/// </summary>
internal sealed class SimulatedActor(PluginProcess program, string id)
{
    private readonly Incarnation _incarnation = new(id);
    private readonly string _writerGuid = $"{Scheduler.NewId()}";

    public int[] State { get; private set; } = [];

    public static async Task<SimulatedActor> RecoverAsync(PluginProcess program, string id)
    {
        var actor = new SimulatedActor(program, id);
        var from = 1L;
        if (await program.Snapshots.LoadAsync(actor._incarnation, SnapshotCriteria.All, default) is var (snapshot, payload))
        {
            actor.State = MemoryMarshal.Cast<byte, int>(payload.Bytes).ToArray();
            from = snapshot.SequenceNr + 1;
        }

        var recovery = await IdRecovery.BeginAsync(program.Journal, actor._incarnation, default);

        // Head is the journal's highest sequence number, so there is nothing to replay after the snapshot.
        if (from > recovery.HighestSequenceNr) return actor;
        await foreach (var page in recovery.ReplayAsync(from, recovery.HighestSequenceNr, default))
            actor.State = [.. actor.State, .. page.Select(ReadSerial)];
        return actor;

        static int ReadSerial(StoredEvent stored) =>
            stored.Corruption is { } corruption ? throw corruption : BitConverter.ToInt32(stored.Payload.Bytes);
    }

    /// <summary>Persists, in one atomic write, the events by which <paramref name="next"/> extends the current state.</summary>
    public async Task PersistAsync(int[] next)
    {
        var write = new RecordWrite(id, _incarnation.Head, default);
        write.Add([.. next.Index().Skip(State.Length).Select(pair => ToEvent(pair.Index + 1, pair.Item))], sizeBytes: 0);
        await _incarnation.WriteAsync(program.Writer, write);
        State = next;

        StoredEvent ToEvent(long sequenceNr, int serial) =>
            new(sequenceNr, Scheduler.UtcNow.Ticks, _writerGuid, "", [], new(0, "", BitConverter.GetBytes(serial)));
    }

    /// <summary>Saves a snapshot, and then deletes older snapshots and events.</summary>
    /// <param name="keptEvents">The number of events to keep before the snapshot, or null to delete nothing.</param>
    public async Task SnapshotAsync(int? keptEvents)
    {
        var manifest = new SnapshotManifest(Scheduler.UtcNow, new(0, "", MemoryMarshal.AsBytes(State.AsSpan()).ToArray()));
        await new SnapshotSaver(program.Snapshots).SaveAsync(id, State.Length, manifest, _incarnation, default);
        if (keptEvents is not { } kept) return;
        var older = SnapshotCriteria.All with { MaxSequenceNr = State.Length - kept - 1 };
        await Task.WhenAll(
            new SnapshotDeleter(program.Snapshots, id, _incarnation).DeleteAsync(older, default),
            new IdDeleter(program.Journal, id, _incarnation).DeleteAsync(State.Length - kept, _ => false, default));
    }
}
