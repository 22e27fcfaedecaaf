using ActorQuorum.Configuration;
using ActorQuorum.Durability.Values;
using ActorQuorum.Replicas;
using ActorQuorum.StateMachine.Mvcc;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Node;

/// <summary>The result of discarding lost keys.</summary>
/// <param name="Keys">The keys that were discarded.</param>
/// <param name="RejectedIndex">The index of the log entry that was blocked by a lost value and has been rejected, or zero.</param>
/// <param name="HasMore">Whether more of the chosen keys are lost than one command can hold.</param>
internal sealed record DiscardResult(IReadOnlyList<LostKey> Keys, long RejectedIndex, bool HasMore);

/// <summary>
/// Lets an operator list and discard the lost keys of a running node: keys whose value is corrupt on disk and could not be repaired from
/// another member. A write that needs a lost value blocks the node from applying the log, so discarding the key also rejects that write.
/// See docs/operate/corruption.md, "Discard lost values".
/// </summary>
internal sealed class LostKeys(QuorumNode node, ReplicaView replica, LimitOptions limits, TimeProvider time)
{
    /// <summary>The oldest revision that can be read.</summary>
    public long OldestRevision => Math.Max(1, replica.State.View.Compacted);

    private ValueStore? Values => replica.Values;

    public List<LostKey> List()
    {
        var view = replica.State.View;
        return LostKey.Group(view, Values?.RepairQueue.Lost.Prune(value => LostKey.IsInUse(view, value)) ?? []);
    }

    /// <summary>Discards as many of the chosen keys as fit into one command.</summary>
    /// <param name="names">The keys, or null for all that are lost. A key that is not lost is skipped.</param>
    /// <param name="ignoresAbsent">Whether to continue although a member does not respond.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="QuorumException">The cluster has no quorum, or another member may have the values.</exception>
    public async Task<DiscardResult> DiscardAsync(IReadOnlySet<string>? names, bool ignoresAbsent, CancellationToken cancellationToken)
    {
        var chosen = List().FindAll(key => names is null || key.IsAmong(names));
        if (chosen.Count == 0) return new([], 0, false);

        // If a log entry cannot be applied because it needs a lost value, that value's key must be discarded first.
        var (blockedIndex, blocking) = (Values!.RepairQueue.Lost.BlockedIndex, (Values.Blocking as KeyVersion)?.Key);
        if (blockedIndex > 0 && blocking is not null)
        {
            var needed = chosen.Find(key => key.Version.HasKey(blocking)) ?? throw CreateRejection(
                $"{replica.Name} cannot apply further writes until the key {LostKey.GetName(blocking)} is discarded; "
                + "add that key to the command");
            chosen = [needed, .. chosen.Where(key => key != needed)];
        }

        await CheckMembersAsync(blockedIndex, ignoresAbsent, cancellationToken).ConfigureAwait(false);
        var count = CreateFirstCommand(blockedIndex, chosen).Values.Length;
        var keys = await FilterStillLostAsync(chosen[..count], cancellationToken).ConfigureAwait(false);

        // The blocking key or all keys were repaired in the meantime, so let the caller start again.
        if (keys.Count == 0 || (blockedIndex > 0 && keys[0] != chosen[0])) return new([], 0, HasMore: true);
        var result = await node.ProposeAsync(CreateFirstCommand(blockedIndex, keys).Encode(), cancellationToken).ConfigureAwait(false);
        if (result.Error is { } error) throw new QuorumException(QuorumError.Refused, error);
        return new(keys, blockedIndex, count < chosen.Count);
    }

    private static QuorumException CreateRejection(string reason) => new(QuorumError.Refused, $"{reason}. Nothing was changed");

    private DiscardValuesCommand CreateFirstCommand(long blockedIndex, List<LostKey> keys) => DiscardValuesCommand
        .Split(blockedIndex, keys.Select(key => (key.Version.Key, key.Version.ModRevision)), limits.RequestSizeBytes / 2)
        .First();

    /// <summary>
    /// Throws if a member is absent and may still have the values, or has already applied the blocked entry. Such an entry must not be
    /// rejected, because a client may have seen its result.
    /// </summary>
    private async Task CheckMembersAsync(long blockedIndex, bool ignoresAbsent, CancellationToken cancellationToken)
    {
        var members = (await ((IServedNode)node).PollMembersAsync(cancellationToken).ConfigureAwait(false)).Members;
        var absent = string.Join(", ", members.Where(member => member.Summary is null).Select(member => member.Member.Name));
        if (absent.Length > 0 && !ignoresAbsent)
            throw CreateRejection($"{absent} did not respond, and may still have the values. Start all members, or add --without-absent");
        if (blockedIndex > 0 && members.FirstOrDefault(member => member.Summary?.AppliedIndex >= blockedIndex) is { Member: var ahead })
        {
            throw CreateRejection(
                $"{ahead.Name} has applied the write that blocks {replica.Name}. Run this command with --endpoints {ahead.ClientAddress}");
        }
    }

    /// <summary>
    /// Retries the repair from the other members, because a member with the value may have come back, and returns the keys that are still
    /// lost.
    /// </summary>
    private async Task<List<LostKey>> FilterStillLostAsync(List<LostKey> keys, CancellationToken cancellationToken)
    {
        try
        {
            await Task.WhenAll(keys.Select(key => Values!.RepairQueue.Report(key.Version)))
                .WaitAsync(limits.RequestTimeout, time, cancellationToken).ConfigureAwait(false);
            return keys.FindAll(key => Values!.RepairQueue.Lost.Contains(key.Version));
        }
        catch (TimeoutException)
        {
            throw CreateRejection(
                "the other members did not say whether they have the values. If a majority is permanently lost, use `aq recover`");
        }
    }
}
