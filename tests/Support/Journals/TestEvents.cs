using System.Text;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Journals.PersistenceIds;
using ActorQuorum.Journals.Slicing;
using ActorQuorum.Journals.Writing;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Support;

/// <summary>Writes events without Akka.Persistence.</summary>
internal static class TestEvents
{
    public static PersistenceKeys Keys { get; } = new("actorquorum");

    /// <summary>Returns one atomic write of 1 January 2026.</summary>
    public static RecordWrite Record(string id, long first, string? tag, params IEnumerable<string> payloads)
    {
        var (write, ticks) = (new RecordWrite(id, first - 1, default), new DateTime(2026, 1, 1).Ticks);
        write.Add(
            [.. payloads.Select((text, i) => new StoredEvent(first + i, ticks, "w", "", tag is null ? [] : [tag], ToPayload(text)))], 0);
        return write;

        static Payload ToPayload(string text) => new(4, "", Encoding.UTF8.GetBytes(text));
    }

    public static async Task StoreAsync(QuorumStore store, params List<RecordWrite> writes)
    {
        await new RecordCommitter(store, Keys).CommitAsync(writes);
        await Task.WhenAll(writes.Select(write => write.Task));
    }

    public static Task DeleteAsync(QuorumStore store, string id, long to) =>
        new IdDeleter(JournalRouter.ForOneCluster(store, Keys), id, actor: null).DeleteAsync(to, mayExceed: null, default);

    public static ReadOnlyMemory<byte> Encode(params RecordWrite[] writes)
    {
        var request = AppendBatch.Begin(Keys, writes.Length, 100);
        foreach (var write in writes)
        {
            write.AddTo(request, new());
            AppendBatch.WriteFingerprints(request, write.WriterHash, write.KnownWriterHash);
        }

        return Command.Encode(CommandKind.Append, request.Written, Caller.Process);
    }
}
