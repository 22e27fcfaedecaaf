using System.Runtime.Serialization;
using System.Text;
using ActorQuorum.AkkaHosting.Persistence.Access;
using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Journals;
using ActorQuorum.Scheduling;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace ActorQuorum.AkkaHosting.Persistence.Journal;

/// <summary>
/// The serialized events of one Akka.Persistence <c>AtomicWrite</c>, after they have been checked against the journal's limits on size,
/// tags and event count.
/// </summary>
/// <param name="Events">The events.</param>
/// <param name="Tags">The tags of all events, or null if there are none.</param>
/// <param name="SizeBytes">An upper bound for the bytes that the write adds to a request, including its keys and index entries.</param>
internal readonly record struct SerializedWrite(StoredEvent[] Events, HashSet<string>? Tags, long SizeBytes)
{
    /// <summary>Each tag takes one of the 4,096 operations that fit into a transaction.</summary>
    public const int MaxTags = 4000;

    /// <summary>
    /// An event's query offset reserves only <see cref="Epoch.PositionBits"/> bits for its position within the transaction, which limits
    /// the number of events.
    /// </summary>
    public const int MaxEvents = 1_000_000;

    private const int KeyOverheadBytes = 80;
    private const int EventOverheadBytes = 24;

    /// <summary>Serializes a write. Throws if it must be rejected, because it exceeds a limit or cannot be serialized.</summary>
    public static SerializedWrite Create(ExtendedActorSystem system, AtomicWrite write, int maxBytes, int keyPrefixBytes)
    {
        var events = new StoredEvent[write.Size];
        HashSet<string>? tags = null;
        var count = 0;
        var now = Scheduler.UtcNow.Ticks;
        var idBytes = GetSize(write.PersistenceId);
        var keyBytes = KeyOverheadBytes + keyPrefixBytes + Math.Min(idBytes, KeyName.MaxBytes);

        // Allow for up to five keys that any write can touch (such as the events' own key, the key with the ID's highest sequence number,
        // and an index entry), and for two copies of the ID's full text.
        var sizeBytes = (5 * keyBytes) + (2 * idBytes);
        foreach (var message in (IEnumerable<IPersistentRepresentation>)write.Payload)
        {
            var stored = events[count] = Serialize(system, message, now);
            sizeBytes += EventOverheadBytes + stored.Payload.Bytes.Length;

            // Metadata (writer, manifests and tags) is counted only when it differs from the previous event's.
            if (count++ > 0 && stored.HasSameMetadata(events[count - 2])) continue;
            sizeBytes += EventOverheadBytes + GetSize(stored.WriterGuid) + GetSize(stored.Manifest) + GetSize(stored.Payload.Manifest);
            foreach (var tag in stored.Tags)
                sizeBytes += GetSize(tag) + ((tags ??= []).Add(tag) ? keyBytes + Math.Min(GetSize(tag), KeyName.MaxBytes) : 0);
        }

        var problem = sizeBytes > maxBytes ? $"about {sizeBytes} bytes, and max-write-size is {maxBytes}"
            : tags?.Count > MaxTags ? $"{tags.Count} different tags, and the limit is {MaxTags}"
            : count > MaxEvents ? $"{count} events, and the limit is {MaxEvents}"
            : null;
        return problem is null ? new(events, tags, sizeBytes) : throw new QuorumException(
            QuorumError.TooLarge,
            $"The write of '{write.PersistenceId}' at sequence number {write.LowestSequenceNr} has {problem}. Persist less at a time.");
    }

    /// <summary>
    /// Returns an upper bound for a string's stored size, including its length field. Three bytes per character cover both UTF-8 and the
    /// UTF-16 that is used for text with a lone surrogate.
    /// </summary>
    private static long GetSize(string text) => 4 + (Ascii.IsValid(text) ? text.Length : 3L * text.Length);

    private static StoredEvent Serialize(ExtendedActorSystem system, IPersistentRepresentation message, long now)
    {
        var (payload, tags) =
            message.Payload is Tagged tagged ? (tagged.Payload, [.. tagged.Tags]) : (message.Payload, Array.Empty<string>());
        if (Array.IndexOf(tags, null) >= 0)
            throw new ArgumentException($"Event {message.SequenceNr} of '{message.PersistenceId}' has a null tag.");
        Array.Sort(tags, StringComparer.Ordinal);
        try
        {
            var serialized = Payloads.Serialize(system, payload);
            var timestamp = message.Timestamp == 0 ? now : message.Timestamp;
            var writer = Scheduler.Stabilize(message.WriterGuid ?? "");
            return new(message.SequenceNr, timestamp, writer, message.Manifest ?? "", tags, serialized);
        }
        catch (Exception e)
        {
            throw new SerializationException(
                $"Cannot serialize event {message.SequenceNr} of '{message.PersistenceId}', a {payload?.GetType()}: {e.Message}", e);
        }
    }
}
