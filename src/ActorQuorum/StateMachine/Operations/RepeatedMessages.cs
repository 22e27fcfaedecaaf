using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Enumerates the messages in a repeated protobuf field, such as a transaction's operations. Each message is parsed when it is visited, so
/// a list of any length needs no memory.
/// </summary>
/// <param name="message">The well-formed message that contains the field.</param>
/// <param name="number">The number of the field.</param>
internal readonly struct RepeatedMessages<T>(ReadOnlyMemory<byte> message, int number)
    where T : struct, IWireFields
{
    public Enumerator GetEnumerator() => new(message, WireReader.MakeTag(number, WireType.Length));

    public int Count()
    {
        var count = 0;
        var items = GetEnumerator();
        while (items.MoveNext()) count++;
        return count;
    }

    public int GetSizeBytes()
    {
        var sizeBytes = 0;
        var items = GetEnumerator();
        while (items.MoveNext()) sizeBytes += items.Encoded.Length;
        return sizeBytes;
    }

    internal ref struct Enumerator(ReadOnlyMemory<byte> message, uint tag)
    {
        private WireReader _reader = new(message.Span);

        public ReadOnlyMemory<byte> Encoded { get; private set; }

        public readonly T Current
        {
            get
            {
                WireFields.TryRead(Encoded, out T fields);
                return fields;
            }
        }

        public bool MoveNext()
        {
            while (_reader.Next())
            {
                if (_reader.Tag == tag)
                {
                    Encoded = _reader.Bytes(message);
                    return true;
                }

                _reader.Skip();
            }

            return false;
        }
    }
}
