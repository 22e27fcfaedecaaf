using ActorQuorum.Commands;
using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>The sort order of a range. The values match etcd's.</summary>
internal enum SortOrder
{
    None = 0,

    Ascending = 1,

    Descending = 2,
}

/// <summary>The property that a range is sorted by. The values match etcd's.</summary>
internal enum SortTarget
{
    Key = 0,

    Version = 1,

    Create = 2,

    Mod = 3,

    Value = 4,
}

/// <summary>The fields of a RangeRequest. Byte fields are slices of the request.</summary>
internal struct RangeFields : IWireFields
{
    private KeyInterval _interval;

    public readonly KeyInterval Interval => _interval;

    /// <summary>The maximum number of keys to return; zero or less for all.</summary>
    public long Limit { get; private set; }

    /// <summary>The revision to read at; zero or less for the newest.</summary>
    public long Revision { get; private set; }

    public SortOrder SortOrder { get; private set; }

    public SortTarget SortTarget { get; private set; }

    /// <summary>Whether the client accepts a possibly stale read from this node's local state.</summary>
    public bool IsSerializable { get; private set; }

    public bool KeysOnly { get; private set; }

    public bool CountOnly { get; private set; }

    /// <summary>Keys whose last change was before this revision are omitted; zero for no limit.</summary>
    public long MinModRevision { get; private set; }

    /// <summary>Keys whose last change was after this revision are omitted; zero for no limit.</summary>
    public long MaxModRevision { get; private set; }

    /// <summary>Keys created before this revision are omitted; zero for no limit.</summary>
    public long MinCreateRevision { get; private set; }

    /// <summary>Keys created after this revision are omitted; zero for no limit.</summary>
    public long MaxCreateRevision { get; private set; }

    /// <summary>If this is not empty, a query may omit all keys except the waiters of this lock.</summary>
    public ReadOnlyMemory<byte> LockName { get; private set; }

    /// <summary>Whether a query with a <see cref="LockName"/> may also omit the lock's readers.</summary>
    public bool OmitsReaders { get; private set; }

    public readonly bool HasRevisionBounds =>
        MinModRevision != 0 || MaxModRevision != 0 || MinCreateRevision != 0 || MaxCreateRevision != 0;

    /// <summary>Whether the keys can be returned straight from the index, without sorting or filtering.</summary>
    public readonly bool IsInKeyOrder => SortOrder == SortOrder.None && SortTarget == SortTarget.Key && !HasRevisionBounds;

    public static Rejection? Read(ReadOnlyMemory<byte> request, out RangeFields fields) =>
        !WireFields.TryRead(request, out fields) ? Rejection.MalformedMessage
        : fields.Interval.Start.IsEmpty ? Rejection.NoKey
        : (uint)fields.SortOrder > (uint)SortOrder.Descending || (uint)fields.SortTarget > (uint)SortTarget.Value ? Rejection.UnknownSort
        : null;

    // Each case below is a protobuf tag: the field number shifted left by three bits, combined with the wire type.
    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        switch (reader.Tag)
        {
            case 3 << 3 | (uint)WireType.Varint:
                Limit = reader.Number();
                return true;
            case 4 << 3 | (uint)WireType.Varint:
                Revision = reader.Number();
                return true;
            case 5 << 3 | (uint)WireType.Varint:
                SortOrder = (SortOrder)unchecked((int)reader.Varint());
                return true;
            case 6 << 3 | (uint)WireType.Varint:
                SortTarget = (SortTarget)unchecked((int)reader.Varint());
                return true;
            case 7 << 3 | (uint)WireType.Varint:
                IsSerializable = reader.Bool();
                return true;
            case 8 << 3 | (uint)WireType.Varint:
                KeysOnly = reader.Bool();
                return true;
            case 9 << 3 | (uint)WireType.Varint:
                CountOnly = reader.Bool();
                return true;
            case 10 << 3 | (uint)WireType.Varint:
                MinModRevision = reader.Number();
                return true;
            case 11 << 3 | (uint)WireType.Varint:
                MaxModRevision = reader.Number();
                return true;
            case 12 << 3 | (uint)WireType.Varint:
                MinCreateRevision = reader.Number();
                return true;
            case 13 << 3 | (uint)WireType.Varint:
                MaxCreateRevision = reader.Number();
                return true;
            case 1001 << 3 | (uint)WireType.Length:
                LockName = reader.Bytes(message);
                return true;
            case 1002 << 3 | (uint)WireType.Varint:
                OmitsReaders = reader.Bool();
                return true;
            default:
                return _interval.TryReadField(ref reader, message);
        }
    }
}
