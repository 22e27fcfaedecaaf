using ActorQuorum.Etcd;
using static ActorQuorum.EndToEnd.Tests.Etcd.KeyValueCall;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>Sends random lease and key requests to a real etcd and to a node. No lease expires during the test.</summary>
public sealed class LeaseCallsTests(EtcdPair pair) : IClassFixture<EtcdPair>
{
    private const int Leases = 4;
    private const int Keys = 8;

    [SkippableFact]
    public async Task Leases_delete_the_same_keys_as_in_etcd()
    {
        var random = new Random(1);
        for (var i = 0; i < 600; i++) await pair.CompareAsync(NextCall(random));
        for (var id = 0; id < Leases; id++) await pair.CompareAsync(new LeaseRevokeRequest { ID = id });
        await pair.CompareAsync(Get("k", ToTheEnd));
    }

    private static KeyValueCall NextCall(Random random)
    {
        // Lease 0 does not exist.
        var (id, key) = (random.Next(Leases), $"k{random.Next(Keys)}");
        return random.Next(100) switch
        {
            < 12 => new LeaseGrantRequest { ID = Math.Max(1, id), TTL = 10_000 + id },
            < 13 => new LeaseGrantRequest { ID = Math.Max(1, id), TTL = long.MaxValue },
            < 17 => new LeaseRevokeRequest { ID = id },
            < 45 => new PutRequest { Key = Bytes(key), Lease = id, PrevKv = true },
            < 50 => new PutRequest { Key = Bytes(key), Value = Bytes("2"), IgnoreLease = true },
            < 55 => Delete(key),
            < 60 => Delete(key, $"k{random.Next(Keys)}"),
            < 75 => new LeaseTimeToLiveRequest { ID = id, Keys = random.Next(4) > 0 },
            < 80 => new LeaseLeasesRequest(),
            < 90 => new TxnRequest
            {
                Compare = { new Compare { Key = Bytes(key), Target = Compare.Types.CompareTarget.Lease, Lease = id } },
                Success = { Operation(new PutRequest { Key = Bytes(key), Lease = random.Next(Leases) }), Operation(Get("k", ToTheEnd)) },
                Failure = { Operation(Delete(key)), Operation(new PutRequest { Key = Bytes("other"), Lease = id }) },
            },
            _ => Get("k", ToTheEnd),
        };
    }
}
