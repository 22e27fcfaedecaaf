using ActorQuorum.Stores;
using Current = ActorQuorum.Processors.ProcessorTransaction;

namespace ActorQuorum.StateMachines.Processors;

/// <summary>
/// The view of the store that a processor (an application's command handler) reads and writes. This type remains for compatibility with its
/// former namespace, and forwards every call to <see cref="Current"/>.
/// </summary>
/// <remarks>
/// It is a wrapper, because an implicit conversion would make the compiler choose the wrong <c>AddProcessor</c> overload for a method
/// group.
/// </remarks>
[Obsolete("Use ActorQuorum.Processors.ProcessorTransaction.", DiagnosticId = Obsoletion.Id)]
public sealed class ProcessorTransaction
{
    public const int OperationLimit = Current.OperationLimit;
    public const int WriteLimitBytes = Current.WriteLimitBytes;
    public const int ResultLimitBytes = Current.ResultLimitBytes;

    private readonly Current _store;

    internal ProcessorTransaction(Current store) => _store = store;

    public long Revision => _store.Revision;

    public Bytes? Get(Bytes key) => _store.Get(key);

    public void Put(Bytes key, Bytes value) => _store.Put(key, value);

    public bool Delete(Bytes key) => _store.Delete(key);

    public IReadOnlyList<KeyValuePair<Bytes, Bytes>> Range(StoreRange range) => _store.Range(range);

    public IReadOnlyList<KeyValuePair<Bytes, Bytes>> Range(StoreRange range, int limit = 1000) => _store.Range(range, limit);

    public int Count(StoreRange range) => _store.Count(range);
}
