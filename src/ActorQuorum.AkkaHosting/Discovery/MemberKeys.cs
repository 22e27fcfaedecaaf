using System.Globalization;
using ActorQuorum.Etcd;
using ActorQuorum.Stores;
using Akka.Actor;
using Google.Protobuf;

namespace ActorQuorum.AkkaHosting.Discovery;

/// <summary>A member of the Akka.Cluster that other processes can ask to let them join.</summary>
internal sealed record Contact(Bytes Key, Address Address);

/// <summary>
/// The leased keys of the processes that belong to an Akka.Cluster or are trying to join it. A key is named after its lease, so a delayed
/// write cannot change a later key. Its value is "joining ADDRESS" or "member ADDRESS".
/// </summary>
/// <remarks>A method that fails throws a <see cref="QuorumException"/>.</remarks>
internal sealed class MemberKeys(QuorumStore store, Address self)
{
    private const int MaxKeysPerRead = 1000;
    private const string Joining = "joining";
    private const string Member = "member";

    public string Prefix { get; } = $"{self.System}-akka-members/";

    private StoreRange All => StoreRange.StartingWith(Prefix);

    public Bytes GetKey(long lease) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{lease:x}");

    /// <summary>Returns the number of keys, and the members that this process can join, oldest first.</summary>
    public async Task<(long Count, Contact[] Contacts)> ReadAsync(CancellationToken cancellationToken)
    {
        var page = await store.RangeAsync(All, MaxKeysPerRead, cancellationToken: cancellationToken).ConfigureAwait(false);
        return (page.Count, [.. page.Entries.OrderBy(entry => entry.CreateRevision).Select(FindContact).OfType<Contact>()]);
    }

    public async Task<bool> ExistsAsync(Bytes key, CancellationToken cancellationToken) =>
        await store.GetAsync(key, cancellationToken: cancellationToken).ConfigureAwait(false) is not null;

    public Task AddAsync(long lease, CancellationToken cancellationToken) =>
        store.PutAsync(GetKey(lease), $"{Joining} {self}", lease, cancellationToken);

    /// <summary>Adds this process's key only if there is no other key. This grants the right to found a cluster.</summary>
    public Task<bool> TryAddFirstAsync(long lease, CancellationToken cancellationToken)
    {
        var transaction = new StoreTransaction().Put(GetKey(lease), $"{Joining} {self}", lease);
        transaction.Request.Compare.Add(new Compare
        {
            Key = ByteString.CopyFromUtf8(Prefix),
            RangeEnd = ByteString.CopyFrom(All.Interval.RangeEnd.Span),
            Target = Compare.Types.CompareTarget.Create,
            CreateRevision = 0,
        });
        return TryCommitAsync(transaction, cancellationToken);
    }

    /// <summary>Offers this process as a contact.</summary>
    /// <returns>False if its key was deleted.</returns>
    public Task<bool> TryMarkJoinedAsync(long lease, CancellationToken cancellationToken) =>
        TryCommitAsync(new StoreTransaction().WhenPresent(GetKey(lease)).Put(GetKey(lease), $"{Member} {self}", lease), cancellationToken);

    private async Task<bool> TryCommitAsync(StoreTransaction transaction, CancellationToken cancellationToken) =>
        (await store.CommitAsync(transaction, cancellationToken).ConfigureAwait(false)).IsCommitted;

    // A member with this process's address is its predecessor. Joining that address would found a second cluster.
    private Contact? FindContact(StoreEntry entry) =>
        entry.Value.ToString().Split(' ') is [Member, var text] && ActorPath.TryParseAddress(text, out var address)
        && address.HasGlobalScope && address != self
            ? new(entry.Key, address)
            : null;
}
