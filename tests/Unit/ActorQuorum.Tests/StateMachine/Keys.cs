using ActorQuorum.Commands;
using FsCheck;
using FsCheck.Fluent;

namespace ActorQuorum.Tests.StateMachine;

/// <summary>Generates random keys that often collide and contain the byte values that are edge cases for ranges.</summary>
internal static class Keys
{
    public static IComparer<byte[]> Order { get; } =
        Comparer<byte[]>.Create((left, right) => left.AsSpan().SequenceCompareTo(right));

    /// <summary>A few dozen keys of one to three bytes. Many are prefixes of others.</summary>
    public static Gen<byte[]> Few { get; } =
        from length in Gen.Choose(1, 3)
        from bytes in Gen.ArrayOf(Gen.Elements<byte>(0, 1, (byte)'a', (byte)'b', 255), length)
        select bytes;

    /// <summary>Thousands of keys, which fill several levels of the tree.</summary>
    public static Gen<byte[]> Many { get; } =
        from high in Gen.Choose(0, 255)
        from low in Gen.Choose(0, 31)
        select new[] { (byte)high, (byte)low };

    /// <summary>Generates a range end: empty (a single key), a zero byte (no upper bound) or an ordinary key.</summary>
    public static Gen<byte[]> RangeEnd { get; } =
        Gen.OneOf(Gen.Constant(Array.Empty<byte>()), Gen.Constant(new byte[] { 0 }), Few);

    /// <summary>A naive reference implementation of interval membership.</summary>
    public static bool IsIn(byte[] key, byte[] start, byte[] rangeEnd) =>
        rangeEnd.Length == 0
            ? key.AsSpan().SequenceEqual(start)
            : Order.Compare(key, start) >= 0 && ((rangeEnd.Length == 1 && rangeEnd[0] == 0) || Order.Compare(key, rangeEnd) < 0);

    public static KeyInterval Interval(byte[] start, byte[] rangeEnd) => new(start, rangeEnd);
}
