using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>Converts between the types of the store's API and etcd's messages.</summary>
internal static class StoreMessages
{
    /// <summary>Wraps the bytes without copying them. They must not change until the request has been encoded.</summary>
    public static ByteString ToByteString(this Bytes bytes) => UnsafeByteOperations.UnsafeWrap(bytes.Memory);

    /// <summary>Builds a read of at most <paramref name="limit"/> keys (0 for all), without copying the bounds.</summary>
    public static RangeRequest ToRequest(this KeyInterval keys, long limit) =>
        new() { Key = ToByteString(keys.Start), RangeEnd = ToByteString(keys.RangeEnd), Limit = limit };

    public static StoreEntry ToEntry(this KeyValue message) =>
        new(message.Key.Memory, message.Value.Memory, message.CreateRevision, message.ModRevision, message.Version)
        {
            Lease = message.Lease,
        };

    public static KeyValue ToMessage(this StoreEntry entry) => new()
    {
        Key = entry.Key.ToByteString(),
        Value = entry.Value.ToByteString(),
        CreateRevision = entry.CreateRevision,
        ModRevision = entry.ModRevision,
        Version = entry.Version,
        Lease = entry.Lease,
    };

    public static StorePage ToPage(this RangeResponse response, long revision) =>
        new([.. response.Kvs.Select(ToEntry)], response.Count, revision);
}
