using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;
using ActorQuorum.Etcd;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace ActorQuorum.Server.Calls;

/// <summary>
/// Converts a protobuf-encoded store response directly to the JSON gateway's format, in pieces of bounded size, because parsing and
/// formatting a large response would take several times its size. The input must be well-formed, with the items of each repeated field
/// adjacent.
/// </summary>
internal sealed class JsonTranscoder(MessageDescriptor type)
{
    // Extra buffer space for one field's name and numeric value, and for the closing brackets of the deepest transaction.
    private const int SlackBytes = 4 << 10;
    private const int NoValue = -1;

    private readonly Stack<Scope> _scopes = new([new(type, int.MaxValue)]);
    private byte[] _text = [];
    private int _length;
    private int _valueEnd = NoValue;
    private bool _hasBegun;

    /// <summary>The length of the text that <see cref="End"/> writes.</summary>
    public int EndBytes => _scopes.Peek().Ending.Length;

    /// <summary>Writes the next piece of about <paramref name="maxBytes"/> of JSON.</summary>
    /// <param name="fields">Complete encoded fields of the message. Once they are consumed, the next call may pass further fields.</param>
    /// <param name="offset">The position in <paramref name="fields"/>, which is advanced past what was converted.</param>
    /// <param name="destination">Receives the JSON, or null to only measure it.</param>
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
        // Encode a multiple of three bytes, so that base64 padding appears only at the end of the value.
        var length = Math.Min(_valueEnd - offset, Math.Max(1, (maxBytes - _length) / 4) * 3);
        Base64.EncodeToUtf8(fields.Slice(offset, length), _text.AsSpan(_length), out _, out var written);
        (offset, _length) = (offset + length, _length + written);
        if (offset < _valueEnd) return;
        Add("\"");
        _valueEnd = NoValue;
    }

    private void Add(string text) => _length += Encoding.ASCII.GetBytes(text, _text.AsSpan(_length));

    /// <summary>A message that is being written, with the input offset at which it ends.</summary>
    private sealed record Scope(MessageDescriptor Type, int End)
    {
        /// <summary>The field that was written last.</summary>
        public FieldDescriptor? Field { get; set; }

        public string Ending => Field is { IsRepeated: true } ? " ] }" : " }";
    }
}
