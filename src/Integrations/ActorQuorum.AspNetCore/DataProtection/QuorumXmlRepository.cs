using System.Security.Cryptography;
using System.Xml;
using System.Xml.Linq;
using ActorQuorum.Copies;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>
/// The Data Protection repository behind <c>PersistKeysToQuorum</c>. It stores each XML element of the key ring under the key PREFIX~HASH,
/// where HASH is derived from the element's text. It also keeps a <see cref="LocalCopy"/> (an in-memory cache that a watch keeps current)
/// of those keys, to detect changes and to serve reads during an outage.
/// </summary>
internal sealed class QuorumXmlRepository(QuorumStore store, string prefix) : IXmlRepository, IDisposable
{
    private const int HashBytes = 16;

    /// <summary>Marks the end of the prefix in a key. The keys of an older key ring can lack it.</summary>
    private const char HashSeparator = '~';

    /// <summary>How long a call waits while the client cannot reach the cluster. This is longer than an election takes.</summary>
    private static readonly TimeSpan s_maxOutageWait = TimeSpan.FromSeconds(2);

    private readonly int _prefixBytes = Bytes.FromString(prefix).Length;

    /// <summary>The last call that timed out during an outage. While it is still retrying, other calls fail immediately.</summary>
    private volatile Task? _abandoned;

    public LocalCopy Copy { get; } = new(store, StoreRange.StartingWith(prefix));

    /// <summary>The client's error while no node accepts requests, and null otherwise.</summary>
    private QuorumException? ClientOutage => store.Leases.Outage;

    /// <summary>
    /// Reads from the store, because Data Protection must see a key that it has just added. During an outage, falls back to the local copy.
    /// </summary>
    public IReadOnlyCollection<XElement> GetAllElements()
    {
        IEnumerable<StoreEntry> entries;
        try
        {
            entries = Wait(() => store.ReadAllAsync(StoreRange.StartingWith(prefix)).ToListAsync().AsTask());
        }
        catch (QuorumException error) when (error.Error != QuorumError.Refused && Copy.Current.Entries.Count > 0)
        {
            entries = Copy.Current.Entries.Values;
        }

        return [.. entries.Where(entry => !IsOfLongerPrefix(entry.Key.Span)).Select(Parse)];
    }

    public void StoreElement(XElement element, string friendlyName)
    {
        ArgumentNullException.ThrowIfNull(element);
        Bytes text = element.ToString(SaveOptions.DisableFormatting);
        Wait(() => store.PutAsync(prefix + HashSeparator + Convert.ToHexStringLower(SHA256.HashData(text.Span), 0, HashBytes), text));
    }

    public void Dispose() => Copy.Dispose();

    /// <summary>
    /// Blocks on a store call, because <see cref="IXmlRepository"/> is synchronous. It fails fast during a known outage, because Data
    /// Protection calls it while holding a lock that requests wait for.
    /// </summary>
    private T Wait<T>(Func<Task<T>> work)
    {
        ThrowIfOutageIsKnown();

        // The thread pool avoids a deadlock on the caller's synchronization context.
        var working = Task.Run(work);
        var isSlow = Task.WaitAny([working], s_maxOutageWait) < 0;
        if (isSlow && ClientOutage is { } outage)
        {
            _abandoned = working;
            throw outage;
        }

        return working.GetAwaiter().GetResult();
    }

    private void ThrowIfOutageIsKnown()
    {
        // The local copy's last error reveals an outage, unless the cluster has merely rejected its request.
        if (Copy.Current.Problem is QuorumException { Error: not (QuorumError.Refused or QuorumError.TooLarge) } error)
            throw error.Wrap();
        if (_abandoned is { IsCompleted: false } && ClientOutage is { } outage) throw outage;
    }

    /// <summary>
    /// Whether a key belongs to another key ring with a longer prefix, such as <c>keys/shop-test</c> if this prefix is <c>keys/shop</c>. A
    /// key without the separator counts for both rings, because it may belong to either.
    /// </summary>
    private bool IsOfLongerPrefix(ReadOnlySpan<byte> key)
    {
        var separatorIndex = key.Length - (2 * HashBytes) - 1;
        return separatorIndex > _prefixBytes && key[separatorIndex] == HashSeparator;
    }

    /// <summary>Throws for a corrupt element instead of skipping it, because the element could be a key's revocation.</summary>
    private static XElement Parse(StoreEntry entry)
    {
        try
        {
            using var reader = XmlReader.Create(new MemoryStream(entry.Value.ToArray()));
            return XElement.Load(reader);
        }
        catch (XmlException error)
        {
            throw new InvalidDataException($"The key '{entry.Key}' is not a valid key ring element. Repair or delete it.", error);
        }
    }
}
