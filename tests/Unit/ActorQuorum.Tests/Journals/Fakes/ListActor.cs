using System.Runtime.InteropServices;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Snapshots;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Proofs.JournalOperators;
using ActorQuorum.Scheduling;

namespace ActorQuorum.Tests.Journals.Fakes;

/// <summary>One incarnation of an actor whose state is the list of its events. Each event is a serial number.</summary>
internal sealed class ListActor(PluginProcess process, string id)
{
    private readonly string _writer = $"{Scheduler.NewId()}";

    public Incarnation Incarnation { get; } = new(id);

    public int[] State { get; private set; } = [];

    public static string GetTag(int serial) => $"tag{serial % 3}";

    public static int GetSerial(StoredEvent stored) => BitConverter.ToInt32(stored.Payload.Bytes);

    public static StoredEvent ToEvent(long number, int serial, string writer) =>
        new(number, Timestamp: number, writer, "", [GetTag(serial)], new(0, "", BitConverter.GetBytes(serial)));

    /// <summary>The ticks of the snapshot's time are the number of its events.</summary>
    public static SnapshotManifest ToSnapshot(int[] state) =>
        new(new(state.Length, DateTimeKind.Utc), new(0, "", MemoryMarshal.AsBytes(state.AsSpan()).ToArray()));

    public async Task<ListActor> RecoverAsync(SnapshotCriteria? criteria = null)
    {
        var from = 1L;
        if (await process.Snapshots.LoadAsync(Incarnation, criteria ?? SnapshotCriteria.All, default) is var (snapshot, payload))
        {
            State = MemoryMarshal.Cast<byte, int>(payload.Bytes).ToArray();
            from = snapshot.SequenceNr + 1;
        }

        var recovery = await IdRecovery.BeginAsync(process.Journal, Incarnation, default);
        if (from > recovery.HighestSequenceNr) return this;
        await foreach (var page in recovery.ReplayAsync(from, recovery.HighestSequenceNr, default))
            State = [.. State, .. page.Select(GetSerial)];
        return this;
    }

    public async Task PersistAsync(params int[] serials)
    {
        var write = new RecordWrite(id, Incarnation.Head, default);
        write.Add([.. serials.Select((serial, i) => ToEvent(Incarnation.Head + 1 + i, serial, _writer))], sizeBytes: 0);
        await Incarnation.WriteAsync(process.Writer, write);
        State = [.. State, .. serials];
    }

    public Task SaveAsync(int[] state) =>
        new SnapshotSaver(process.Snapshots).SaveAsync(id, Incarnation.Head, ToSnapshot(state), Incarnation, default);

    public Task DeleteEventsAsync(long to) => new IdDeleter(process.Journal, id, Incarnation).DeleteAsync(to, _ => false, default);

    public Task DeleteSnapshotsAsync(long to) =>
        new SnapshotDeleter(process.Snapshots, id, Incarnation).DeleteAsync(SnapshotCriteria.All with { MaxSequenceNr = to }, default);
}
