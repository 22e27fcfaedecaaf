using System.Buffers;
using System.Collections.Immutable;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.Unicode;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using Google.Protobuf;

namespace ActorQuorum.Stores;

/// <summary>The key-value store of a cluster. Get it from <c>QuorumClient.Store</c> or <c>QuorumNode.Store</c>.</summary>
/// <remarks>
/// etcd clients see the same keys. You can use the store of any node, because followers forward writes to the leader.
/// A method that fails throws a <see cref="QuorumException"/>.
/// </remarks>
public sealed class QuorumStore
{
    private const string NeedsReflection = "This overload uses reflection. Pass a JsonTypeInfo<T> from a JsonSerializerContext instead.";

    /// <summary>The serializer's own defaults would read camelCase or foreign JSON as zeros, which an update would then store.</summary>
    private static readonly JsonSerializerOptions s_defaultJson =
        new() { PropertyNameCaseInsensitive = true, RespectRequiredConstructorParameters = true };

    private ImmutableArray<PendingWriteReadDetector> _readObservers = [];

    /// <summary>Initializes a new instance that uses a node in this process.</summary>
    /// <param name="node">The node.</param>
    public QuorumStore(IQuorumNode node)
        : this(NodeGateway.Create(node))
    {
    }

    internal QuorumStore(IStoreGateway gateway) => Gateway = gateway;

    /// <summary>The leases of the same cluster.</summary>
    public QuorumLeases Leases => field ??= new(Gateway) { Caller = Caller };

    /// <summary>The caller whose permissions are checked.</summary>
    internal Caller Caller { get; init; } = Caller.Process;

    /// <summary>
    /// Called with the name of each lost lock and the cause. A host or a node replaces the default with a call to its own logger.
    /// </summary>
    internal Action<string, string> LogLostLock { get; set; } =
        static (name, cause) => Trace.TraceWarning($"The lock {name} was lost: {cause}");

    private byte[]? IdempotencyKey { get; init; }

    internal bool HasIdempotencyKey => IdempotencyKey is not null;

    /// <inheritdoc cref="IStoreGateway.Term"/>
    internal long Term => Gateway.Term;

    internal IStoreGateway Gateway { get; }

    internal ref ImmutableArray<PendingWriteReadDetector> ReadObservers => ref _readObservers;

    /// <summary>
    /// Returns a store whose write is idempotent: it takes effect at most once, even if you retry it after
    /// <see cref="QuorumError.OutcomeUnknown"/> or after your application restarts.
    /// </summary>
    /// <remarks>
    /// The cluster remembers an idempotency key for at least an hour after its write has succeeded. During that time, retrying the same
    /// request returns the first result and changes nothing, while a different request with that key fails with
    /// <see cref="QuorumError.Refused"/>. A write that fails leaves the key unused, but a transaction whose conditions are false uses it
    /// up. Idempotency keys are scoped to the user, and reads ignore them.
    /// </remarks>
    /// <param name="key">A text of 1 to 256 bytes in UTF-8 that identifies this one write, such as the ID of an order.</param>
    /// <returns>A store that sends the idempotency key with its writes.</returns>
    /// <exception cref="ArgumentException">The key is empty, too long, or not valid Unicode.</exception>
    public QuorumStore WithIdempotencyKey(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        var bytes = new byte[WriteEnvelope.MaxKeyBytes];
        return Utf8.FromUtf16(key, bytes, out _, out var length, replaceInvalidSequences: false) == OperationStatus.Done && length > 0
            ? new(Gateway) { Caller = Caller, IdempotencyKey = bytes[..length] }
            : throw new ArgumentException(
                $"An idempotency key must be valid Unicode of 1 to {WriteEnvelope.MaxKeyBytes} bytes in UTF-8. Hash a longer one.",
                nameof(key));
    }

    /// <summary>Returns a view of this store whose values are JSON. This overload also works with trimming and Native AOT.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="jsonTypeInfo">The type's metadata from a <c>JsonSerializerContext</c>, such as <c>AppJson.Default.Order</c>.</param>
    /// <returns>The typed view.</returns>
    public JsonStore<T> AsJson<T>(JsonTypeInfo<T> jsonTypeInfo)
        where T : notnull
    {
        ArgumentNullException.ThrowIfNull(jsonTypeInfo);
        return new(this, jsonTypeInfo);
    }

    /// <summary>Returns a view of this store whose values are JSON, which it converts by reflection.</summary>
    /// <typeparam name="T">The type of the values.</typeparam>
    /// <param name="options">
    /// The serializer's settings, which become read-only. With null, names match in any case, and a value that lacks a constructor's
    /// parameter is unreadable.
    /// </param>
    /// <returns>The typed view.</returns>
    [RequiresUnreferencedCode(NeedsReflection)]
    [RequiresDynamicCode(NeedsReflection)]
    public JsonStore<T> AsJson<T>(JsonSerializerOptions? options = null)
        where T : notnull
    {
        options ??= s_defaultJson;
        options.MakeReadOnly(populateMissingResolver: true);
        return new(this, options.GetTypeInfo<T>());
    }

    /// <summary>Reads a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="consistency">The consistency level of the read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The key's entry, or null if the key does not exist.</returns>
    /// <exception cref="QuorumException">The read failed. <see cref="QuorumException.Error"/> gives the reason.</exception>
    public async Task<StoreEntry?> GetAsync(
        Bytes key, Consistency consistency = Consistency.Linearizable, CancellationToken cancellationToken = default)
    {
        var result = await QueryAsync(new() { Key = key.ToByteString() }, consistency, cancellationToken).AnyContext();
        var response = RangeResponse.Parser.ParseFrom(EnsureSuccess(result).Payload.Span);
        return response.Kvs.Count == 0 ? null : response.Kvs[0].ToEntry();
    }

    /// <inheritdoc cref="RangeAsync(StoreRange, Consistency, CancellationToken)"/>
    public Task<StorePage> RangeAsync(StoreRange range) => RangeAsync(range, Consistency.Linearizable, CancellationToken.None);

    /// <inheritdoc cref="RangeAsync(StoreRange, Consistency, CancellationToken)"/>
    public Task<StorePage> RangeAsync(StoreRange range, CancellationToken cancellationToken) =>
        RangeAsync(range, Consistency.Linearizable, cancellationToken);

    /// <inheritdoc cref="RangeAsync(StoreRange, Consistency, CancellationToken)"/>
    public Task<StorePage> RangeAsync(StoreRange range, Consistency consistency) => RangeAsync(range, consistency, CancellationToken.None);

    /// <summary>Reads all keys of a range at one revision, in ascending order.</summary>
    /// <remarks>
    /// The result can have up to 256 MiB, where each entry counts with its key, its value and 128 more bytes. To read a larger range, use
    /// <see cref="ReadAllAsync"/>, and to count keys, use <see cref="CountAsync"/>. A large range is fetched in pages, and the read starts
    /// again if its revision is compacted before the last page.
    /// </remarks>
    /// <param name="range">The range of keys.</param>
    /// <param name="consistency">The consistency level of the read. Without this argument, the read is linearizable.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Every entry of the range.</returns>
    /// <exception cref="QuorumException">
    /// The range exceeds the size limit (<see cref="QuorumError.TooLarge"/>), its revision was compacted in three attempts
    /// (<see cref="QuorumError.TimedOut"/>), or a read failed.
    /// </exception>
    public async Task<StorePage> RangeAsync(StoreRange range, Consistency consistency, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(range);
        return await WholeRangeRead.ReadAsync(this, range.Interval, consistency, cancellationToken).AnyContext();
    }

    /// <summary>Reads the first keys of a range, in ascending order.</summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="limit">The maximum number of keys to return. A call without this argument uses an overload that returns all.</param>
    /// <param name="consistency">The consistency level of the read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Up to <paramref name="limit"/> entries, and the number of keys in the whole range.</returns>
    /// <exception cref="QuorumException">The read failed. <see cref="QuorumException.Error"/> gives the reason.</exception>
    public async Task<StorePage> RangeAsync(
        StoreRange range,
        int limit = 1000,
        Consistency consistency = Consistency.Linearizable,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(range);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(limit);
        var (response, revision) = await ReadAsync(range.Interval.ToRequest(limit), consistency, cancellationToken).AnyContext();
        return response.ToPage(revision);
    }

    /// <summary>Counts the keys of a range, without transferring them.</summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="consistency">The consistency level of the read.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The number of keys.</returns>
    /// <exception cref="QuorumException">The read failed. <see cref="QuorumException.Error"/> gives the reason.</exception>
    public async Task<long> CountAsync(
        StoreRange range, Consistency consistency = Consistency.Linearizable, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(range);
        var request = range.Interval.ToRequest(limit: 0);
        request.CountOnly = true;
        return (await ReadAsync(request, consistency, cancellationToken).AnyContext()).Response.Count;
    }

    /// <summary>Reads all keys of a range at one revision, in ascending order, and holds only one page in memory at a time.</summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The keys with their values.</returns>
    /// <exception cref="CompactedException">The revision was compacted during the read. Read the keys again.</exception>
    /// <exception cref="QuorumException">A read failed.</exception>
    public IAsyncEnumerable<StoreEntry> ReadAllAsync(StoreRange range, CancellationToken cancellationToken = default) =>
        ReadPagesAsync(range, cancellationToken).SelectMany(page => page.Entries);

    /// <summary>
    /// Reads all keys of a range like <see cref="ReadAllAsync"/>, but returns pages, which also have the revision that a watch can continue
    /// from.
    /// </summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>One or more pages with the same revision. The count of each page includes the keys of all later pages.</returns>
    /// <exception cref="CompactedException">The revision was compacted during the read. Read the keys again.</exception>
    /// <exception cref="QuorumException">A read failed.</exception>
    public IAsyncEnumerable<StorePage> ReadPagesAsync(StoreRange range, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(range);
        return PagedRead.ReadAsync(this, range.Interval, PagedRead.SmallPageKeys, Consistency.Linearizable, cancellationToken);
    }

    /// <summary>Writes a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellationToken">Cancels only the wait. The write may still take effect.</param>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="QuorumException">
    /// The write was not acknowledged. <see cref="QuorumException.Error"/> indicates whether it may have taken effect.
    /// </exception>
    public Task<long> PutAsync(Bytes key, Bytes value, CancellationToken cancellationToken = default) =>
        PutAsync(key, value, lease: 0, cancellationToken);

    /// <summary>Writes a key that is deleted when the specified lease expires or is revoked.</summary>
    /// <param name="key">The key.</param>
    /// <param name="value">The value.</param>
    /// <param name="lease">The ID of the lease, or 0 for none. It replaces the key's previous lease.</param>
    /// <param name="cancellationToken">Cancels only the wait. The write may still take effect.</param>
    /// <returns>The revision of the write.</returns>
    /// <exception cref="QuorumException">The lease does not exist, or the write was not acknowledged.</exception>
    public async Task<long> PutAsync(Bytes key, Bytes value, long lease, CancellationToken cancellationToken = default)
    {
        var request = new PutRequest { Key = key.ToByteString(), Value = value.ToByteString(), Lease = lease };
        return EnsureSuccess(await ProposeAsync(CommandKind.Put, request, cancellationToken).AnyContext()).Revision;
    }

    /// <summary>Deletes a key.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Cancels only the wait. The delete may still take effect.</param>
    /// <returns>Whether the key existed.</returns>
    /// <exception cref="QuorumException">
    /// The delete was not acknowledged. <see cref="QuorumException.Error"/> indicates whether it may have taken effect.
    /// </exception>
    public async Task<bool> DeleteAsync(Bytes key, CancellationToken cancellationToken = default) =>
        await DeleteAsync(StoreRange.Of(key), cancellationToken).AnyContext() > 0;

    /// <summary>Deletes the keys of a range in one revision.</summary>
    /// <param name="range">The range of keys.</param>
    /// <param name="cancellationToken">Cancels only the wait. The delete may still take effect.</param>
    /// <returns>The number of deleted keys.</returns>
    /// <exception cref="QuorumException">
    /// The delete was not acknowledged. <see cref="QuorumException.Error"/> indicates whether it may have taken effect.
    /// </exception>
    public async Task<long> DeleteAsync(StoreRange range, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(range);
        var request = new DeleteRangeRequest
        {
            Key = UnsafeByteOperations.UnsafeWrap(range.Interval.Start),
            RangeEnd = UnsafeByteOperations.UnsafeWrap(range.Interval.RangeEnd),
        };
        var result = await WriteAsync(CommandKind.DeleteRange, request, cancellationToken).AnyContext();
        return DeleteRangeResponse.Parser.ParseFrom(result.Payload.Span).Deleted;
    }

    /// <summary>Writes a key only if it has not changed since it was read (compare-and-swap). The key keeps its lease.</summary>
    /// <param name="key">The key.</param>
    /// <param name="modRevision">The <see cref="StoreEntry.ModRevision"/> that was read, or 0 if the key did not exist.</param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Cancels only the wait. The write may still take effect.</param>
    /// <returns>
    /// Whether the key was written, and the store's revision. On success, the revision is also the key's new
    /// <see cref="StoreEntry.ModRevision"/>.
    /// </returns>
    /// <exception cref="QuorumException">
    /// The write was not acknowledged. <see cref="QuorumException.Error"/> indicates whether it may have taken effect.
    /// </exception>
    public Task<StoreOutcome> CompareAndSetAsync(Bytes key, long modRevision, Bytes value, CancellationToken cancellationToken = default) =>
        CommitAsync(StoreTransaction.CompareAndSet(key, modRevision, value), cancellationToken);

    /// <summary>Commits the writes of a transaction if all its conditions are true.</summary>
    /// <param name="transaction">The transaction.</param>
    /// <param name="cancellationToken">Cancels only the wait. The writes may still take effect.</param>
    /// <returns>Whether the writes were committed, and the store's revision.</returns>
    /// <exception cref="QuorumException">
    /// The transaction was not acknowledged. <see cref="QuorumException.Error"/> indicates whether it may have taken effect.
    /// </exception>
    public async Task<StoreOutcome> CommitAsync(StoreTransaction transaction, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        var request = await transaction.ResolveAsync(cancellationToken).AnyContext();
        var (response, revision) = await CommitAsync(request, cancellationToken).AnyContext();
        return new(response.Succeeded, revision);
    }

    /// <summary>Calls a processor, which is a command handler that runs atomically on the leader, and waits for its result.</summary>
    /// <param name="name">The name of the processor.</param>
    /// <param name="payload">The payload for the handler.</param>
    /// <param name="cancellationToken">Cancels only the wait. The command may still take effect.</param>
    /// <returns>The handler's result, after the command was committed and applied.</returns>
    /// <exception cref="QuorumException">
    /// The request failed. The command had no effect if a reachable member lacks the processor
    /// (<see cref="QuorumError.UnknownProcessor"/>) or the handler failed (<see cref="QuorumError.ProcessorFailed"/>).
    /// In other cases, <see cref="QuorumException.Error"/> indicates whether the command may have taken effect.
    /// </exception>
    public async Task<Bytes> EnqueueAsync(string name, Bytes payload = default, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (ProcessorNames.Validate(name) is { } error) throw new ArgumentException(error, nameof(name));
        var request = new ProcessRequest { Name = name, Payload = payload.ToByteString() };
        var result = await ProposeAsync(CommandKind.Process, request, cancellationToken).AnyContext();
        return result.Code switch
        {
            ProcessorNames.UnknownCode => throw new QuorumException(QuorumError.UnknownProcessor, result.Error!),
            ProcessorNames.FailedCode => throw new QuorumException(QuorumError.ProcessorFailed, result.Error!),
            _ => EnsureSuccess(result).Payload,
        };
    }

    internal async Task<(TxnResponse Response, long Revision)> CommitAsync(TxnRequest request, CancellationToken cancellationToken)
    {
        var result = await WriteAsync(CommandKind.Txn, request, cancellationToken).AnyContext();
        return (TxnResponse.Parser.ParseFrom(result.Payload.Span), result.Revision);
    }

    internal Task<CommandResult> SendAsync(CommandKind kind, ReadOnlySpan<byte> request, CancellationToken cancellationToken) =>
        Gateway.ProposeAsync(new(kind, request) { Caller = Caller }, cancellationToken);

    /// <summary>Returns a store for the same caller whose requests pass through a decorator of this store's gateway.</summary>
    internal QuorumStore WithGatewayDecorator(Func<IStoreGateway, IStoreGateway> wrap) => new(wrap(Gateway)) { Caller = Caller };

    internal Task<(RangeResponse Response, long Revision)> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        ReadAsync(request, Consistency.Linearizable, cancellationToken);

    /// <summary>Reads keys for a caller that needs their leases but not their values.</summary>
    internal Task<(RangeResponse Response, long Revision)> ReadKeysWithLeasesAsync(
        RangeRequest request, CancellationToken cancellationToken)
    {
        // etcd 3.7 omits the leases from a keys-only read. Only ActorQuorum reauthorizes watches, so every etcd is asked for the values.
        request.KeysOnly = Gateway.ReauthorizesWatches;
        return RangeAsync(request, cancellationToken);
    }

    /// <summary>Watches a range and returns each change exactly once, in revision order.</summary>
    /// <remarks>
    /// All changes of one revision are returned together. The watch survives leader changes, and a client's watch resumes on another node
    /// when its node fails. A node reports a change only after applying it, so changes are delayed while the node is disconnected from the
    /// cluster. A slow reader does not delay other watches, but its own watch fails if its unread changes are compacted.
    /// </remarks>
    /// <param name="range">The range of keys.</param>
    /// <param name="fromRevision">
    /// The first revision to return, or 0 for all changes from now on (on a client, from when the enumeration starts). Any future or
    /// uncompacted past revision is allowed. To continue from a read without a gap, pass the read's revision + 1. To resume after an error,
    /// pass the last revision received + 1.
    /// </param>
    /// <param name="cancellationToken">Cancels the watch.</param>
    /// <returns>The changes. The sequence never ends, except with an exception.</returns>
    /// <exception cref="CompactedException">
    /// The next changes were compacted before they were read, or the cluster was restored or replaced. Read the keys again.
    /// </exception>
    /// <exception cref="QuorumException">
    /// The watch could not start, or its embedded node has stopped (<see cref="QuorumError.Stopped"/>), in which case you can resume it on
    /// another node. If the values of one revision do not fit into the memory of an embedded node (<see cref="QuorumError.TooLarge"/>),
    /// read the keys again instead.
    /// </exception>
    /// <exception cref="NotSupportedException">The store belongs to an <see cref="IQuorumNode"/> that does not support watches.</exception>
    public IAsyncEnumerable<StoreChanges> WatchAsync(StoreRange range, long fromRevision = 0, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(range);
        ArgumentOutOfRangeException.ThrowIfNegative(fromRevision);
        return WatchAsync(new StoreWatchRequest(range.Interval, fromRevision), cancellationToken);
    }

    /// <summary>Returns a snapshot of all keys of a range, and then each later change exactly once, in revision order.</summary>
    /// <remarks>
    /// When changes are no longer available, for example after a compaction or a restore, the sequence starts over with another snapshot,
    /// which replaces everything that it has returned before. While the cluster is unavailable, it waits and retries. A snapshot has the
    /// size limit of <see cref="RangeAsync(StoreRange)"/>.
    /// </remarks>
    /// <param name="range">The range of keys.</param>
    /// <param name="cancellationToken">Cancels the sequence.</param>
    /// <returns>
    /// The snapshots, which have <see cref="StoreChanges.IsSnapshot"/> set, and the changes. The first item is a snapshot, even if the
    /// range is empty. The sequence never ends, except with an exception.
    /// </returns>
    /// <exception cref="QuorumException">
    /// The user lacks a permission, the range is too large, or the embedded node has stopped or is not a member of a cluster.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The client was disposed.</exception>
    public IAsyncEnumerable<StoreChanges> ListAndWatchAsync(StoreRange range, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(range);
        return new ListAndWatch(this, range.Interval).ReadAsync(cancellationToken);
    }

    internal IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
        Gateway.WatchAsync(watch, cancellationToken);

    /// <exception cref="QuorumException">The store rejected the request.</exception>
    internal static CommandResult EnsureSuccess(CommandResult result) => result switch
    {
        { IsSuccess: true } => result,
        { ErrorCode: ErrorCode.TooManyKeys } => throw new QuorumException(QuorumError.Overloaded, result.Error!),

        // The write succeeded but its response is unavailable. QuorumError.Refused would wrongly claim that nothing was changed.
        { Error: { } text } when text.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal) =>
            throw new QuorumException(QuorumError.OutcomeUnknown, text),
        _ => throw new QuorumException(QuorumError.Refused, result.Error ?? "the store rejected the request without a reason"),
    };

    internal async Task<(RangeResponse Response, long Revision)> ReadAsync(
        RangeRequest request, Consistency consistency, CancellationToken cancellationToken)
    {
        var result = await QueryAsync(request, consistency, cancellationToken).AnyContext();
        return (RangeResponse.Parser.ParseFrom(EnsureSuccess(result).Payload.Span), result.Revision);
    }

    private Task<CommandResult> QueryAsync(RangeRequest request, Consistency consistency, CancellationToken cancellationToken)
    {
        PendingWriteReadDetector.OnRead(this, request);
        request.Serializable = consistency == Consistency.Serializable;
        return Gateway.QueryAsync(new(CommandKind.Range, request) { Caller = Caller }, consistency, cancellationToken);
    }

    private async Task<CommandResult> WriteAsync(CommandKind kind, IMessage request, CancellationToken cancellationToken) =>
        EnsureSuccess(await ProposeAsync(kind, request, cancellationToken).AnyContext());

    private Task<CommandResult> ProposeAsync(CommandKind kind, IMessage request, CancellationToken cancellationToken) =>
        Gateway.ProposeAsync(new(kind, request) { Caller = Caller, IdempotencyKey = IdempotencyKey }, cancellationToken);
}
