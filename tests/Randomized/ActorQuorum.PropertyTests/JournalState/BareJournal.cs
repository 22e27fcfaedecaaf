using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.JournalFormats;
using ActorQuorum.StateMachine;
using Google.Protobuf;

namespace ActorQuorum.PropertyTests.JournalState;

/// <summary>The keys of one journal in a state machine, without a client that keeps the rules.</summary>
internal sealed class BareJournal
{
    public static PersistenceKeys Keys { get; } = new("j");

    public KeyValueStore Store { get; } = new();

    public static ReadOnlyMemory<byte> Put(ByteString key, ReadOnlySpan<byte> value) =>
        Command.Encode(CommandKind.Put, new PutRequest { Key = key, Value = ByteString.CopyFrom(value) }, Caller.Process);

    public static ReadOnlyMemory<byte> Delete(ByteString key) =>
        Command.Encode(CommandKind.DeleteRange, new DeleteRangeRequest { Key = key }, Caller.Process);

    /// <summary>Encodes a record with epoch 0. Every second event repeats the description of the one before it.</summary>
    public static byte[] EncodeEvents(string id, long first, int count, int payloadBytes = 1)
    {
        var record = new PackedWriter().Number(0).Text(KeyName.Of(id).IsHashed ? id : "").Number(count);
        for (var i = 0; i < count; i++)
        {
            record.Number(i == 0 ? first : 1).Number(7).Number(1 - (i % 2));
            if (i % 2 == 0) record.Text("writer").Text($"{i}").Number(5).Text("manifest").Number(1).Text("tag");
            record.Bytes(new byte[payloadBytes]);
        }

        return record.Written.ToArray();
    }

    public KeyValue? Find(ByteString key) => Scan(new(key.Memory, default)).SingleOrDefault();

    public List<KeyValue> List(ByteString prefix) => Scan(PersistenceKeys.WithPrefix(prefix));

    public List<KeyValue> Scan(KeyInterval interval)
    {
        List<KeyValue> found = [];
        foreach (var version in Store.View.Keys.Scan(interval))
        {
            found.Add(new()
            {
                Key = ByteString.CopyFrom(version.Key), Value = ByteString.CopyFrom(version.Value.Span), Version = version.Version,
                CreateRevision = version.CreateRevision, ModRevision = version.ModRevision,
            });
        }

        return found;
    }

    /// <summary>Returns null if the value is missing or corrupt.</summary>
    public T? Read<T>(ByteString key, Func<KeyValue, T> decode)
        where T : class
    {
        try
        {
            return Find(key) is { } stored ? decode(stored) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
