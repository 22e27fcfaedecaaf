using System.Security.Cryptography;
using System.Xml;
using System.Xml.Linq;
using ActorQuorum.Copies;
using ActorQuorum.Stores;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace ActorQuorum.AspNetCore.DataProtection;

/// <summary>Stores each element of a key ring as one key, which is named after the hash of its text.</summary>
internal sealed class QuorumXmlRepository(QuorumStore store, string prefix) : IXmlRepository, IDisposable
{
    private const int NameBytes = 16;

    /// <summary>Precedes the hash, and so shows where the prefix ends. Keys of earlier releases lack it.</summary>
    private const char NameMark = '~';

    /// <summary>How long a call waits while the client is cut off. It outlasts an election.</summary>
    private static readonly TimeSpan s_maxOutageWait = TimeSpan.FromSeconds(2);

    private readonly int _prefixBytes = Bytes.FromString(prefix).Length;

    /// <summary>The last call that was given up in an outage. No other call waits while it is still trying.</summary>
    private volatile Task? _abandoned;

    public LocalCopy Copy { get; } = new(store, StoreRange.StartingWith(prefix));

    /// <summary>Reads the store, because data protection must see the key that it has just added. In an outage, it uses the copy.</summary>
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
        Wait(() => store.PutAsync(prefix + NameMark + Convert.ToHexStringLower(SHA256.HashData(text.Span), 0, NameBytes), text));
    }

    public void Dispose() => Copy.Dispose();

    /// <summary>
    /// The interface is synchronous, and data protection calls it within a lock that requests wait for. So a known outage fails at once.
    /// </summary>
    private T Wait<T>(Func<Task<T>> work)
    {
        if (Copy.Current.Problem is QuorumException { Error: not (QuorumError.Refused or QuorumError.TooLarge) } outage)
            throw new QuorumException(outage.Error, outage.Message, outage) { Cause = outage.Cause };
        if (_abandoned is { IsCompleted: false } && store.Leases.Outage is { } lasting) throw lasting;

        // The thread pool avoids a deadlock on the caller's synchronization context.
        var working = Task.Run(work);
        if (Task.WaitAny([working], s_maxOutageWait) < 0 && store.Leases.Outage is { } cutOff)
        {
            _abandoned = working;
            throw cutOff;
        }

        return working.GetAwaiter().GetResult();
    }

    /// <summary>
    /// Whether a key belongs to a ring such as <c>keys/shop-test</c>, if this is <c>keys/shop</c>. A key without the mark stays in both,
    /// because an earlier release may have used it for either.
    /// </summary>
    private bool IsOfLongerPrefix(ReadOnlySpan<byte> key)
    {
        var markAt = key.Length - (2 * NameBytes) - 1;
        return markAt > _prefixBytes && key[markAt] == NameMark;
    }

    /// <summary>A damaged element is not skipped, because it could revoke a key.</summary>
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
