using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Responses;

/// <summary>
/// Encodes key changes as the protobuf <c>Event</c> messages of etcd's watch responses, directly from the stored versions.
/// </summary>
internal static class WatchEventEncoder
{
    private const int EventsField = 11;
    private const int TypeField = 1;
    private const int KeyValueField = 2;
    private const int PreviousField = 3;
    private const ulong Delete = 1;

    public static long GetSize(KeyVersion change, KeyVersion? previous) => WireWriter.LengthFieldSize(MessageSize(change, previous));

    /// <summary>Encodes an event as a field of a WatchResponse. A delete event carries only the key and the revision.</summary>
    public static byte[] Encode(KeyVersion change, KeyVersion? previous)
    {
        var field = GC.AllocateUninitializedArray<byte>((int)GetSize(change, previous));
        Write(change, previous, field);
        return field;
    }

    /// <summary>Like <see cref="Encode"/>, but writes into a buffer of <see cref="GetSize"/> bytes.</summary>
    public static void Write(KeyVersion change, KeyVersion? previous, Span<byte> field)
    {
        var writer = new WireWriter(field);
        writer.Length(EventsField, (int)MessageSize(change, previous));
        writer.Number(TypeField, GetEventType(change));
        KeyValueResponseEncoder.Write(ref writer, KeyValueField, change, keysOnly: false);
        if (previous is not null) KeyValueResponseEncoder.Write(ref writer, PreviousField, previous, keysOnly: false);
    }

    private static long MessageSize(KeyVersion change, KeyVersion? previous) =>
        WireWriter.NumberFieldSize(GetEventType(change)) + KeyValueResponseEncoder.GetSize(change, keysOnly: false)
        + (previous is null ? 0 : KeyValueResponseEncoder.GetSize(previous, keysOnly: false));

    private static ulong GetEventType(KeyVersion change) => change.IsLive ? 0 : Delete;
}
