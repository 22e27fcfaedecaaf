using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Answers;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.Tests.Searches;
using Google.Protobuf;

namespace ActorQuorum.Searches.Requests;

/// <summary>A list of leases or of their keys is complete if it fits the memory. Otherwise only its size is known.</summary>
internal static class LeaseListSearch
{
    [SearchKind("leaselists", seeds: 1)]
    public static void Run(ulong seed)
    {
        var random = new Random((int)seed);
        var rig = new RouterRig(FeatureLevel.Current);
        var leases = new LeaseLeasesResponse();
        var keys = new LeaseTimeToLiveResponse();
        for (var index = 2; index < 2000; index++)
        {
            var id = (1L << 62) + index;
            rig.Node.Store.Apply(index, LeaseRequests.Grant(id, 10));
            leases.Leases.Add(item: new() { ID = id });
            keys.Keys.Add(ByteString.CopyFromUtf8($"{random.NextInt64()}"));
            if (!random.OneIn(50)) continue;

            rig.Publish(index);
            var memory = new MemoryBudget(random.Pick(1000, 1 << 20));
            Compare(leases, LeaseAnswers.EncodeIds(rig.Node.View.State.View.Keys.Leases, memory), memory);
            Compare(keys, LeaseAnswers.EncodeKeys(keys.Keys.Select(key => key.ToByteArray()), memory), memory);
        }
    }

    private static void Compare(IMessage expected, EncodedAnswer answer, MemoryBudget memory)
    {
        Assert.Equal(expected.CalculateSize(), answer.SizeBytes);
        Assert.Equal(answer.SizeBytes <= Math.Max(MemoryBudget.SmallBytes, memory.MaxBytes), answer.IsWritten);
        Assert.True(!answer.IsWritten || answer.Bytes.Span.SequenceEqual(expected.ToByteArray()));
    }
}
