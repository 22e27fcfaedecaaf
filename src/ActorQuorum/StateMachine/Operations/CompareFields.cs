using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Lsm;
using ActorQuorum.StateMachine.Mvcc;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// The fields of a txn's Compare. Byte fields are slices of the request. As in etcd, the operand counts as zero or empty if it is missing
/// or does not match the target. An unknown target always compares as equal, and an unknown operator is always true.
/// </summary>
internal struct CompareFields : IWireFields
{
    // The fields of the target_union oneof are numbered in the same order as CompareTarget.
    private const int FirstUnionField = 4;
    private const int ValueField = FirstUnionField + (int)CompareTarget.Value;
    private const int RangeEndField = 64;

    private ReadOnlyMemory<byte> _key;
    private ReadOnlyMemory<byte> _rangeEnd;
    private ReadOnlyMemory<byte> _value;
    private CompareTarget _target;
    private CompareResult _result;
    private int _unionField;
    private long _number;

    private enum CompareResult
    {
        Equal = 0,
        Greater = 1,
        Less = 2,
        NotEqual = 3,
    }

    private enum CompareTarget
    {
        Version = 0,
        Create = 1,
        Mod = 2,
        Value = 3,
        Lease = 4,
    }

    public readonly KeyInterval Interval => new(_key, _rangeEnd);

    public readonly bool ReadsValues => _target == CompareTarget.Value;

    /// <summary>The revision at which a single key must have been created or last changed. Zero for any other comparison.</summary>
    public readonly long ExpectedRevision =>
        _result == CompareResult.Equal && _target is (CompareTarget.Mod or CompareTarget.Create) && Interval.IsSingle ? Number : 0;

    private readonly bool OperandMatchesTarget => _unionField == (int)_target + FirstUnionField;

    private readonly long Number => OperandMatchesTarget ? _number : 0;

    private readonly ReadOnlySpan<byte> Value => OperandMatchesTarget ? _value.Span : default;

    public static Rejection? Read(ReadOnlyMemory<byte> compare, out CompareFields fields) =>
        !WireFields.TryRead(compare, out fields) ? Rejection.MalformedMessage
        : fields._key.IsEmpty ? Rejection.NoKey
        : null;

    public bool TryReadField(ref WireReader reader, ReadOnlyMemory<byte> message)
    {
        // A protobuf tag is the field number shifted left by three bits, combined with the wire type. Fields 4, 5, 6 and 8 are the numeric
        // operands: version, create revision, mod revision and lease.
        switch (reader.Tag)
        {
            case 1 << 3 | (uint)WireType.Varint:
                _result = (CompareResult)unchecked((int)reader.Varint());
                return true;
            case 2 << 3 | (uint)WireType.Varint:
                _target = (CompareTarget)unchecked((int)reader.Varint());
                return true;
            case 3 << 3 | (uint)WireType.Length:
                _key = reader.Bytes(message);
                return true;
            case 4 << 3 | (uint)WireType.Varint:
            case 5 << 3 | (uint)WireType.Varint:
            case 6 << 3 | (uint)WireType.Varint:
            case 8 << 3 | (uint)WireType.Varint:
                _unionField = (int)(reader.Tag >> 3);
                _number = reader.Number();
                return true;
            case ValueField << 3 | (uint)WireType.Length:
                _unionField = ValueField;
                _value = reader.Bytes(message);
                return true;
            case RangeEndField << 3 | (uint)WireType.Length:
                _rangeEnd = reader.Bytes(message);
                return true;
            default:
                return false;
        }
    }

    /// <summary>
    /// Whether the comparison is true for every key in the interval. If there are no keys, a numeric target counts as zero and a
    /// value comparison is false.
    /// </summary>
    public readonly bool Holds(IKeyReader index)
    {
        if (Interval.IsSingle)
        {
            return index.FindLive(_key.Span) is { } found ? Holds(found) : HoldsWithoutKey;
        }

        var hasKeys = false;
        foreach (var version in index.Scan(Interval))
        {
            hasKeys = true;
            if (!Holds(version))
            {
                return false;
            }
        }

        return hasKeys || HoldsWithoutKey;
    }

    private readonly bool HoldsWithoutKey => _target switch
    {
        CompareTarget.Value => false,
        CompareTarget.Version or CompareTarget.Create or CompareTarget.Mod or CompareTarget.Lease => MatchesResult(0L.CompareTo(Number)),
        _ => MatchesResult(0),
    };

    private readonly bool Holds(KeyVersion version) => MatchesResult(_target switch
    {
        CompareTarget.Version => version.Version.CompareTo(Number),
        CompareTarget.Create => version.CreateRevision.CompareTo(Number),
        CompareTarget.Mod => version.ModRevision.CompareTo(Number),
        CompareTarget.Value => version.CompareTo(Value),
        CompareTarget.Lease => version.Lease.CompareTo(Number),
        _ => 0,
    });

    private readonly bool MatchesResult(int order) => _result switch
    {
        CompareResult.Equal => order == 0,
        CompareResult.Greater => order > 0,
        CompareResult.Less => order < 0,
        CompareResult.NotEqual => order != 0,
        _ => true,
    };
}
