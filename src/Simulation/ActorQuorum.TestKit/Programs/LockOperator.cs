using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.TestKit.Programs;

/// <summary>
/// Simulates an operator who occasionally breaks a lock by force during the lock workload, either by deleting the holder's key or by
/// revoking its lease.
/// </summary>
internal static class LockOperator
{
    private static readonly TimeSpan s_maxPause = TimeSpan.FromSeconds(12);

    public static void Start(ProgramSet programs, string lockName) => programs.Start("the operator", async (program, client) =>
    {
        var store = client.Store;
        while (true)
        {
            await program.DelayAsync(s_maxPause);
            if (!programs.HasFaults) return;
            try
            {
                await EvictAsync(programs, store, lockName);
            }
            catch (QuorumException)
            {
                // The request may still take effect.
            }
        }
    });

    private static async Task EvictAsync(ProgramSet programs, QuorumStore store, string lockName)
    {
        var (found, _) = await store.RangeAsync(LockWaiter.First(ByteString.CopyFromUtf8(lockName)), default);
        if (found.Kvs is not [var first]) return;
        var locks = programs.Locks;
        var revokes = programs.Random.OneIn(2);
        programs.Cluster.TraceFault($"{(revokes ? "revoke the lease of" : "delete")} {first.Key.ToStringUtf8()}");
        if (revokes) locks.AllowRevoke(first.Lease);
        else locks.AllowDelete(first.Key);
        if (revokes ? await store.Leases.RevokeAsync(first.Lease) : await store.DeleteAsync(first.Key.Memory))
            locks.RecordDeleted(lockName, first.Key);
    }
}
