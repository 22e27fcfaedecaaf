using System.Numerics;

namespace ActorQuorum.Explorer.Model;

/// <summary>A set of node numbers. A trace writes it as its digits, so that 13 means the nodes 1 and 3, and 0 means none.</summary>
internal readonly record struct NodeSet(int Bits)
{
    public int Count => BitOperations.PopCount((uint)Bits);

    public IEnumerable<int> Numbers => Enumerable.Range(1, 9).Where(Contains);

    public int Digits => Numbers.Aggregate(0, (digits, number) => digits * 10 + number);

    public static NodeSet Of(IEnumerable<int> numbers) => new(numbers.Aggregate(0, (bits, number) => bits | 1 << number));

    public static NodeSet FromDigits(int digits) => digits == 0 ? default : new(FromDigits(digits / 10).Bits | 1 << digits % 10);

    /// <summary>Returns the sets of the nodes 1 to <paramref name="nodes"/> that are not empty.</summary>
    public static IEnumerable<NodeSet> ListAll(int nodes) => Enumerable.Range(1, (1 << nodes) - 1).Select(bits => new NodeSet(bits << 1));

    public bool Contains(int number) => (Bits & 1 << number) != 0;

    public bool Contains(MemberId id) => Contains((int)id.Value);

    public bool IsProperSubsetOf(NodeSet other) => Bits != other.Bits && (Bits & ~other.Bits) == 0;
}
