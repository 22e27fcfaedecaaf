using System.Globalization;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Akka.Actor;
using Google.Protobuf;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>A member of the Akka.Cluster to which other processes can send a join request (a contact point).</summary>
internal sealed record Contact(Bytes Key, Address Address);

/// <summary>
/// The member directory of <see cref="ClusterFormation"/>: one leased key for each process that belongs to an Akka.Cluster or is trying to
/// join it. A key's value is "joining ADDRESS" or "member ADDRESS". A key is named after its lease, so that a delayed write cannot
/// overwrite the key of a later attempt.
/// </summary>
/// <remarks>A method that fails throws a <see cref="QuorumException"/>.</remarks>
internal sealed class MemberKeys(QuorumStore store, Address self)
{
    private const string Joining = "joining";
    private const string Member = "member";

    public string Prefix { get; } = $"{self.System}-akka-members/";

    private StoreRange All => StoreRange.StartingWith(Prefix);

    public Bytes GetKey(long lease) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{lease:x}");

    /// <summary>Returns the number of keys, and the members that this process can join, oldest first.</summary>
    public async Task<(long Count, Contact[] Contacts)> ReadAsync(CancellationToken cancellationToken)
    {
        var page = await store.RangeAsync(All, cancellationToken).ConfigureAwait(false);
        return (page.Count, [.. page.Entries.OrderBy(entry => entry.CreateRevision).Select(FindContact).OfType<Contact>()]);
    }

    public async Task<bool> ExistsAsync(Bytes key, CancellationToken cancellationToken) =>
        await store.GetAsync(key, cancellationToken: cancellationToken).ConfigureAwait(false) is not null;

    public Task AddAsync(long lease, CancellationToken cancellationToken) =>
        store.PutAsync(GetKey(lease), $"{Joining} {self}", lease, cancellationToken);

    /// <summary>Adds this process's key only if there is no other key. Success grants the right to bootstrap a cluster.</summary>
    public Task<bool> TryAddFirstAsync(long lease, CancellationToken cancellationToken)
    {
        // In etcd, a create revision of 0 over a range means that the range has no keys.
        var isEmpty = StoreCondition.CreatedAt(ByteString.CopyFromUtf8(Prefix), 0);
        isEmpty.RangeEnd = ByteString.CopyFrom(All.Interval.RangeEnd.Span);
        var transaction = new StoreTransaction { Request = { Compare = { isEmpty } } };
        return TryCommitAsync(transaction.Put(GetKey(lease), $"{Joining} {self}", lease), cancellationToken);
    }

    /// <summary>Changes this process's key from "joining" to "member", so that others can join through it.</summary>
    /// <returns>False if its key was deleted.</returns>
    public Task<bool> TryMarkJoinedAsync(long lease, CancellationToken cancellationToken) =>
        TryCommitAsync(new StoreTransaction().WhenPresent(GetKey(lease)).Put(GetKey(lease), $"{Member} {self}", lease), cancellationToken);

    /// <summary>Calls <paramref name="onLost"/> if someone deletes this process's key.</summary>
    public void Monitor(RenewedLease lease, Action onLost) => new HeldKeyMonitor(store, lease).Add(GetKey(lease.Id).ToByteString(), onLost);

    private async Task<bool> TryCommitAsync(StoreTransaction transaction, CancellationToken cancellationToken) =>
        (await store.CommitAsync(transaction, cancellationToken).ConfigureAwait(false)).IsCommitted;

    // Skip a member with this process's address, which is a previous incarnation. Joining one's own address would bootstrap a second
    // cluster.
    private Contact? FindContact(StoreEntry entry) =>
        entry.Value.ToString().Split(' ') is [Member, var text] && ActorPath.TryParseAddress(text, out var address)
        && address.HasGlobalScope && address != self
            ? new(entry.Key, address)
            : null;
}
