using ActorQuorum.Etcd;
using Google.Protobuf;
using static ActorQuorum.Etcd.Compare.Types;
using static ActorQuorum.Etcd.RangeRequest.Types;

namespace ActorQuorum.EndToEnd.Tests.Costs;

/// <summary>Creates valid requests that are small themselves, but touch much of a store with large and small keys.</summary>
internal sealed class RandomRequests(int seed)
{
    public const int LargeKeys = 100;
    public const int SmallKeys = 150_000;
    public const int Leases = 3;

    private readonly Random _random = new(seed);

    public static ByteString LargeKey(int number) => ByteString.CopyFromUtf8($"L{number:d6}");

    public static ByteString SmallKey(int number) => ByteString.CopyFromUtf8($"s{number:d6}");

    /// <summary>Nests operations, so that a txn can have more than 128.</summary>
    public static TxnRequest Nest(IEnumerable<RequestOp> operations) =>
        new() { Success = { operations.Chunk(64).Select(part => new RequestOp { RequestTxn = new() { Success = { part } } }) } };

    /// <param name="revision">A revision that the store has reached.</param>
    public IMessage Next(long revision) => _random.Next(40) switch
    {
        < 12 => Range(revision),
        < 15 => Put(IsOneIn(2), _random.Next(LargeKeys)),
        < 17 => Delete(),
        < 21 => PutMany(),
        < 35 => Txn(revision),
        < 36 => new CompactionRequest { Revision = revision - _random.Next(3) },
        < 37 => new LeaseTimeToLiveRequest { ID = 1 + _random.Next(Leases), Keys = true },
        < 38 => new LeaseRevokeRequest { ID = 1 + _random.Next(3 * Leases) },
        _ => new WatchCreateRequest { Key = LargeKey(0), RangeEnd = SmallKey(SmallKeys), StartRevision = revision - 2, PrevKv = true },
    };

    private bool IsOneIn(int count) => _random.Next(count) == 0;

    private T Pick<T>()
        where T : struct, Enum => _random.GetItems(Enum.GetValues<T>(), 1)[0];

    /// <summary>Ranges of all sizes are equally likely on a logarithmic scale, and one in three covers all keys of a kind.</summary>
    private (ByteString Key, ByteString End) Interval(bool isLarge, bool mayBeWhole = true)
    {
        var (count, key) = isLarge ? (LargeKeys, (Func<int, ByteString>)LargeKey) : (SmallKeys, SmallKey);
        var (first, length) = (_random.Next(count), (int)Math.Pow(count, _random.NextDouble()));
        return mayBeWhole && IsOneIn(3) ? (key(0), key(count)) : (key(first), key(first + length));
    }

    private RangeRequest Range(long revision)
    {
        var (key, end) = Interval(IsOneIn(2));
        return new()
        {
            Key = key, RangeEnd = end, KeysOnly = IsOneIn(3), CountOnly = IsOneIn(10), Serializable = IsOneIn(2),
            Limit = IsOneIn(2) ? 0 : 1L << _random.Next(18), Revision = IsOneIn(4) ? revision - 1 : 0,
            SortOrder = Pick<SortOrder>(), SortTarget = Pick<SortTarget>(), MinModRevision = IsOneIn(5) ? _random.NextInt64(revision) : 0,
        };
    }

    private PutRequest Put(bool isLarge, int number, bool mayBeLong = true)
    {
        var keeps = isLarge ? !mayBeLong || IsOneIn(2) : IsOneIn(5000);
        return new()
        {
            Key = isLarge ? LargeKey(number) : SmallKey(number), IgnoreValue = keeps, PrevKv = IsOneIn(4),
            Value = keeps ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(new byte[isLarge ? 1 << 20 : _random.Next(100)]),
        };
    }

    /// <summary>Large values are rarely deleted, so that the store stays large.</summary>
    private DeleteRangeRequest Delete()
    {
        var (key, end) = IsOneIn(10) ? Interval(isLarge: true, mayBeWhole: false) : Interval(isLarge: false, mayBeWhole: IsOneIn(3));
        return new() { Key = key, RangeEnd = end, PrevKv = IsOneIn(2) };
    }

    private TxnRequest PutMany()
    {
        var isLarge = IsOneIn(2);
        var (first, count) = isLarge ? (0, 1 + _random.Next(LargeKeys)) : (_random.Next(2 * SmallKeys), 4096);
        return Nest(Enumerable.Range(first, count).Select(number => new RequestOp { RequestPut = Put(isLarge, number, mayBeLong: false) }));
    }

    private TxnRequest Txn(long revision)
    {
        var txn = new TxnRequest();
        for (var i = _random.Next(3); i > 0; i--)
        {
            var (key, end) = Interval(IsOneIn(2));
            txn.Compare.Add(new Compare { Key = key, RangeEnd = end, Target = Pick<CompareTarget>(), Result = CompareResult.NotEqual });
        }

        foreach (var branch in new[] { txn.Success, txn.Failure })
        {
            // This key is outside every range, so it does not collide with a delete.
            if (!IsOneIn(4)) branch.Add(new RequestOp { RequestPut = new() { Key = ByteString.CopyFromUtf8("z") } });
            for (var i = 1 + _random.Next(3); i > 0; i--)
                branch.Add(IsOneIn(8) ? new RequestOp { RequestDeleteRange = Delete() } : new() { RequestRange = Range(revision) });
        }

        return txn;
    }
}
