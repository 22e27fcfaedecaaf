using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using ActorQuorum.Platform;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Converts an encoded message of the store to the gateway's JSON, a piece at a time. Parsing and formatting the whole message would take
/// several times its size. The message must be well-formed, with the items of each list together.
/// </summary>
internal sealed class JsonTranscoder(MessageDescriptor type)
{
    // Room for one field's name and number, and for closing the deepest txn.
    private const int SlackBytes = 4 << 10;
    private const int NoValue = -1;

    private readonly Stack<Scope> _scopes = new([new(type, int.MaxValue)]);
    private byte[] _text = [];
    private int _length;
    private int _valueEnd = NoValue;
    private bool _hasBegun;

    /// <summary>The length of the text that <see cref="End"/> writes.</summary>
    public int EndBytes => _scopes.Peek().Ending.Length;

    /// <summary>Writes about <paramref name="maxBytes"/> of text. The caller need not keep the fields in memory between calls.</summary>
    /// <param name="fields">Complete fields of the message. When they are done, the next call can pass further ones.</param>
    /// <param name="offset">Where the previous call for these fields has stopped. It is advanced.</param>
    /// <param name="destination">Receives the text. Null only measures it.</param>
    /// <param name="maxBytes">The length of text at which to stop.</param>
    /// <returns>The length of the text.</returns>
    public int Write(ReadOnlySpan<byte> fields, ref int offset, IBufferWriter<byte>? destination, int maxBytes)
    {
        (_text, _length) = (ArrayPool<byte>.Shared.Rent(maxBytes + SlackBytes), 0);
        if (!_hasBegun) Add("{");
        _hasBegun = true;
        while (offset < fields.Length && _length < maxBytes)
        {
            if (_valueEnd == NoValue) AddField(fields, ref offset);
            if (_valueEnd != NoValue) AddValue(fields, ref offset, maxBytes);
            while (offset == _scopes.Peek().End) Add(_scopes.Pop().Ending);
        }

        destination?.Write(_text.AsSpan(0, _length));
        ArrayPool<byte>.Shared.Return(_text);
        _text = [];
        return _length;
    }

    /// <summary>Returns the length of the text for complete fields, instead of writing it.</summary>
    public long Measure(ReadOnlySpan<byte> fields)
    {
        var length = 0L;
        for (var offset = 0; offset < fields.Length;) length += Write(fields, ref offset, destination: null, SlackBytes);
        return length;
    }

    public void End(IBufferWriter<byte> destination) => Encoding.ASCII.GetBytes(_scopes.Peek().Ending, destination);

    private void AddField(ReadOnlySpan<byte> fields, ref int offset)
    {
        var scope = _scopes.Peek();
        var field = scope.Type.FindFieldByNumber(WireFormat.GetTagFieldNumber((uint)Varint.Read(fields, ref offset)));
        if (field == scope.Field)
        {
            Add(", ");
        }
        else
        {
            Add(scope.Field is null ? " \"" : scope.Field.IsRepeated ? " ], \"" : ", \"");
            Add(field.Name);
            Add(field.IsRepeated ? "\": [ " : "\": ");
            scope.Field = field;
        }

        var number = Varint.Read(fields, ref offset);
        if (field.FieldType == FieldType.Message) _scopes.Push(new(field.MessageType, offset + (int)number));
        if (field.FieldType == FieldType.Bytes) _valueEnd = offset + (int)number;
        Add(field.FieldType switch
        {
            FieldType.Message => "{",
            FieldType.Bytes => "\"",
            FieldType.Bool => number == 0 ? "false" : "true",
            FieldType.Int64 => string.Create(CultureInfo.InvariantCulture, $"\"{(long)number}\""),
            FieldType.UInt64 => string.Create(CultureInfo.InvariantCulture, $"\"{number}\""),
            FieldType.Enum => $"\"{field.EnumType.FindValueByNumber((int)number).Name}\"",
            _ => throw new NotSupportedException($"The store's responses have no field like {field.FullName}."),
        });
    }

    private void AddValue(ReadOnlySpan<byte> fields, ref int offset, int maxBytes)
    {
        // Only a multiple of three bytes needs no padding.
        var length = Math.Min(_valueEnd - offset, Math.Max(1, (maxBytes - _length) / 4) * 3);
        Base64.EncodeToUtf8(fields.Slice(offset, length), _text.AsSpan(_length), out _, out var written);
        (offset, _length) = (offset + length, _length + written);
        if (offset < _valueEnd) return;
        Add("\"");
        _valueEnd = NoValue;
    }

    private void Add(string text) => _length += Encoding.ASCII.GetBytes(text, _text.AsSpan(_length));

    /// <summary>An open message, which ends at an offset.</summary>
    private sealed record Scope(MessageDescriptor Type, int End)
    {
        /// <summary>The field that was written last.</summary>
        public FieldDescriptor? Field { get; set; }

        public string Ending => Field is { IsRepeated: true } ? " ] }" : " }";
    }
}
