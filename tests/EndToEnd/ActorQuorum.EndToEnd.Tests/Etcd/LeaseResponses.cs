using ActorQuorum.Etcd;
using Google.Protobuf;

namespace ActorQuorum.EndToEnd.Tests.Etcd;

/// <summary>etcd returns leases and their keys in any order, and the remaining time depends on the moment of the call.</summary>
internal static class LeaseResponses
{
    /// <summary>Sorts the leases and keys in a response, and clears the remaining TTL of an existing lease.</summary>
    public static void Normalize(IMessage answer)
    {
        if (answer is LeaseLeasesResponse all)
        {
            LeaseStatus[] sorted = [.. all.Leases.OrderBy(lease => lease.ID)];
            all.Leases.Clear();
            all.Leases.Add(sorted);
        }
        else if (answer is LeaseTimeToLiveResponse lease)
        {
            ByteString[] sorted = [.. lease.Keys.OrderBy(key => key.ToStringUtf8(), StringComparer.Ordinal)];
            lease.Keys.Clear();
            lease.Keys.Add(sorted);
            lease.TTL = Math.Min(lease.TTL, 0);
        }
    }
}
