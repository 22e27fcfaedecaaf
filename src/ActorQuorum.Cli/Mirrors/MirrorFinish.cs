using System.Collections.Concurrent;
using System.Diagnostics;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Etcd;

namespace ActorQuorum.Cli.Mirrors;

/// <summary>Performs the cutover of <c>aq mirror --finish</c>, after which clients use the target instead of the source.</summary>
/// <remarks>
/// <list type="number">
/// <item>Check that the target has authentication if the source has.</item>
/// <item>Copy the source at one revision, and verify the target against it.</item>
/// <item>Check that the source has not changed since, except for expired leases.</item>
/// <item>Make the target skip revisions, so that its fencing tokens exceed the source's.</item>
/// <item>Grant the source's leases in the target, which has had none so far, and attach them to their keys. Keys whose leases have expired
/// are deleted.</item>
/// <item>Record in the state file that the mirror has finished, so that it never writes to the target again.</item>
/// </list>
/// Without the source, the first three steps are skipped, and keys that another client has written to the target are left as they are.
/// </remarks>
internal sealed class MirrorFinish(MirrorSide target, TargetWriter writer, MirrorState state, LeaseRecordFile leaseRecords)
{
    private static readonly ParallelOptions s_leaseCalls = new() { MaxDegreeOfParallelism = 64 };
    private static readonly TimeSpan s_renewalCheckPeriod = TimeSpan.FromMilliseconds(200);

    /// <summary>The TTL by lease ID. Zero if the lease has expired in the source.</summary>
    private readonly ConcurrentDictionary<long, long> _ttlSeconds = [];
    private readonly ConcurrentDictionary<long, long> _renewedAt = [];
    private long _expiredKeys;
    private long _leasedKeys;
    private bool _hasSkippedRevisions;

    /// <summary>Copies the remaining changes, verifies the target, and finishes the mirror.</summary>
    public async Task FinishAsync(MirrorSide source, KeyCopier copier, SourceHistoryCheck history)
    {
        if (await source.HasAuthenticationAsync() && !await target.HasAuthenticationAsync())
        {
            throw new CommandFailedException(
                "not verified: the source has authentication, but the target lets everyone in, and the mirror does not copy users. "
                + "Add the users to the target, enable authentication, and run this command again with --to-user.");
        }

        var revision = await history.CheckAsync();
        state.Save(revision, isComplete: false);
        if (await copier.SynchronizeAsync(revision) > 0)
        {
            var differences = copier.CompareAsync(source.ReadAsync(revision), target.ReadAsync(), KeyCopier.IsCopy);
            var change = await differences.FirstOrDefaultAsync();
            await writer.CheckAsync();
            if (change is not null) throw NotVerified(change, "target");
        }

        var liveLeases = (await source.ListLeasesAsync()).ToList();
        await copier.Leases.ReadAsync(liveLeases);
        foreach (var lease in leaseRecords.Leases) _ttlSeconds[lease.Id] = 0;
        foreach (var id in liveLeases) _ttlSeconds[id] = copier.Leases.GetTtl(id);

        // Leases continue to expire after the clients have stopped, so their keys' deletions are the only changes allowed here.
        var keys = copier.Keys;
        if (await history.CheckAsync() != revision)
        {
            // These are the source's changes since the copied revision.
            var later = copier.CompareAsync(source.ReadAsync(), source.ReadAsync(revision), static (now, then) => now.Equals(then));
            _expiredKeys = await writer.WriteAsync(later.Select(change => IsExpiry(change) ? change : throw NotVerified(change, "source")));
            foreach (var id in liveLeases.Except(await source.ListLeasesAsync())) _ttlSeconds[id] = 0;
        }

        await writer.CheckAsync();
        await AttachLeasesAndFinishAsync(revision, () => AttachAllAsync(keysOnly: true));
        Console.WriteLine($"Verified: the target equals revision {revision} of the source. Keys: {keys}. Leases: {_renewedAt.Count}.");
        ReportEnd();
    }

    /// <summary>Finishes with the keys that the target already has, and prints what may be missing.</summary>
    public async Task FinishWithoutSourceAsync()
    {
        if (leaseRecords.WasMissing)
        {
            throw new CommandFailedException(
                $"{state.Path}.leases is missing, so no key would get its lease, and none would expire. "
                + "To finish anyway, create it as an empty file, and delete those keys yourself.");
        }

        var wasComplete = state.IsComplete;
        foreach (var (id, ttlSeconds) in leaseRecords.Leases) _ttlSeconds[id] = Math.Max(ttlSeconds, _ttlSeconds.GetValueOrDefault(id));
        if (state.TargetRecord is null) await writer.StartAsync(isConfirmed: true);
        var otherWrite = await writer.FindOtherWriteAsync();

        // An earlier attempt may have attached some leases, which a keys-only read of etcd 3.7 would not show.
        await AttachLeasesAndFinishAsync(state.Revision, () => otherWrite is null ? AttachAllAsync(keysOnly: false) : AttachOwnAsync());
        Console.WriteLine($"Finished without the source, and NOT verified. Leases: {_renewedAt.Count}.");
        if (otherWrite is not null) Console.WriteLine($"The target keeps the changes of other clients: {otherWrite}.");
        Console.WriteLine(wasComplete
            ? $"The target has all changes up to revision {state.Revision} of the source. Later ones can be missing, or applied in part."
            : $"The mirror was comparing all keys with revision {state.Revision} of the source. Any key can be missing or out of date.");
        var missingKeys = leaseRecords.Count - _leasedKeys;
        if (missingKeys > 0)
            Console.WriteLine(
                $"Leased keys missing in the target: {missingKeys}. Their leases may have expired during an earlier attempt.");
        Console.WriteLine("Leases without keys were not copied, so their clients must grant new ones.");
        ReportEnd();
    }

    private static CommandFailedException NotVerified(RequestOp change, string side) => new(
        $"not verified: the key '{MirrorSide.NameKey(MirrorSide.GetKey(change))}' has changed in the {side}. "
        + "Stop the clients, and run this command again.");

    private bool IsExpiry(RequestOp change) => change.RequestDeleteRange?.Key is { } key && leaseRecords.Find(key).Id != 0;

    private async Task AttachLeasesAndFinishAsync(long revision, Func<Task> attachAsync)
    {
        _hasSkippedRevisions = await target.TrySkipRevisionsAsync(used: revision);
        using var attached = new CancellationTokenSource();
        var renewing = KeepAliveAsync(attached.Token);
        try
        {
            await Parallel.ForEachAsync(_ttlSeconds.Where(lease => lease.Value > 0), s_leaseCalls, (lease, _) => GrantAsync(lease.Key));
            if (leaseRecords.Leases.Any()) await attachAsync();
        }
        finally
        {
            await attached.CancelAsync();
            await renewing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await RenewAsync(_renewedAt.Keys);
        state.Save(revision, isComplete: false, endedAt: (await target.ReadHeaderAsync()).Revision);
    }

    private async Task AttachAllAsync(bool keysOnly) =>
        await writer.WriteAsync(target.ReadAsync(keysOnly: keysOnly).Select(Attach).OfType<RequestOp>());

    /// <summary>Attaches leases only to the keys that still have the mirror's value, while other clients may be writing.</summary>
    private Task AttachOwnAsync()
    {
        var changes = target.ReadAsync().Select(pair => (Read: pair, Change: Attach(pair))).Where(item => item.Change is not null);
        return Parallel.ForEachAsync(changes, s_leaseCalls, async (item, _) => await writer.WriteIfUnchangedAsync(item.Change!, item.Read));
    }

    /// <summary>
    /// Returns the operation that attaches a key's lease, or that deletes the key if the lease has expired. Returns null for a key that
    /// needs no lease or already has one, and for a key that another client has written.
    /// </summary>
    private RequestOp? Attach(KeyValue pair)
    {
        var key = pair.Key;
        var id = leaseRecords.Find(key).Id;
        if (id == 0) return null;
        _leasedKeys++;
        if (pair.Lease != 0 || pair.ModRevision > writer.Revision) return null;
        if (_ttlSeconds[id] > 0) return new() { RequestPut = new() { Key = key, Lease = id, IgnoreValue = true } };
        _expiredKeys++;
        return MirrorSide.Delete(key);
    }

    private async ValueTask GrantAsync(long id)
    {
        var now = Stopwatch.GetTimestamp();
        await target.GrantAsync(id, _ttlSeconds[id]);
        _renewedAt[id] = now;
    }

    /// <summary>Renews each lease after a third of its TTL, because attaching many keys can take longer than the TTL.</summary>
    private async Task KeepAliveAsync(CancellationToken stop)
    {
        while (true)
        {
            await Task.Delay(s_renewalCheckPeriod, stop);
            await RenewAsync(_renewedAt.Keys.Where(id => 3 * Stopwatch.GetElapsedTime(_renewedAt[id]).TotalSeconds > _ttlSeconds[id]));
        }
    }

    private Task RenewAsync(IEnumerable<long> leases) => Parallel.ForEachAsync(leases, s_leaseCalls, async (id, _) =>
    {
        _renewedAt[id] = Stopwatch.GetTimestamp();
        if (await target.TryRenewAsync(id)) return;
        throw new CommandFailedException(
            $"not finished: the lease {id:x} has ended in the target, which deleted its keys. Run this command again.");
    });

    private void ReportEnd()
    {
        if (_expiredKeys > 0) Console.WriteLine($"Keys deleted afterwards because their lease ended in the source: {_expiredKeys}.");
        if (!_hasSkippedRevisions)
            Console.WriteLine("The target cannot skip revisions, so its fencing tokens can be lower than the source's.");
        Console.WriteLine("Start the clients on the target now, because its leases can expire. Revisions and users were not copied.");
    }
}
