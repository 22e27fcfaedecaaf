using System.Diagnostics;
using ActorQuorum.Stores;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// A validated etcd <c>TxnRequest</c>. A request can have hundreds of thousands of parts, and every member must be able to apply it however
/// little memory it has. No object tree is therefore built: one pass computes the <see cref="TxnShape"/>, and all other code reads the
/// parts from the encoded bytes.
/// </summary>
internal readonly struct TxnFields(TxnBody body, TxnShape shape)
{
    /// <summary>
    /// The maximum number of comparisons, and of operations in each branch. A nested txn gets only the part of the limit that its
    /// parent has not used, so this also bounds the nesting depth.
    /// </summary>
    public const int OperationLimit = StoreTransaction.MaxOperations;

    /// <summary>The operation limit for a "wide" request, which is one that begins with <see cref="WidePrefix"/>.</summary>
    public const int WideLimit = 1_000_000;

    /// <summary>
    /// The prefix that a server adds to a request which it has accepted above the usual limit. It is unambiguous, because no protobuf
    /// message begins with a zero byte.
    /// </summary>
    public static ReadOnlySpan<byte> WidePrefix => "\0wide"u8;

    public TxnBody Body => body;

    public bool IsWide => shape.Width > OperationLimit;

    /// <summary>Whether both branches only read. A read-only txn needs no log entry.</summary>
    public bool IsReadOnly => shape.MaxWrites == 0;

    /// <summary>
    /// Whether the txn may read this node's possibly stale state. That requires every operation to be a serializable range. A txn that
    /// contains only comparisons is always linearizable, because comparisons have no serializable flag.
    /// </summary>
    public bool IsSerializable => !shape.NeedsQuorum;

    /// <summary>Whether the txn is cheap regardless of the stored data, like a compare-and-swap.</summary>
    public bool IsAlwaysCheap => !IsWide && !shape.HasVariableCost;

    /// <inheritdoc cref="TxnShape.MaxPuts"/>
    public int MaxPuts => shape.MaxPuts;

    /// <summary>The memory that <see cref="HasConflict"/> allocates. It is less than twice the size of the request.</summary>
    public long ConflictCheckBytes => CanConflict ? (long)shape.Puts * TxnConflicts.BytesPerPut : 0;

    private bool CanConflict => shape.Puts > 0 && shape.MaxWrites > 1;

    /// <summary>Reads the request of a command or query, and makes all checks.</summary>
    public static Rejection? Read(ReadOnlyMemory<byte> request, out TxnFields fields) =>
        Parse(request, out fields) ?? (fields.HasConflict() ? Rejection.DuplicateKey : null);

    /// <summary>Like <see cref="Read"/>, but leaves out <see cref="HasConflict"/>, and so allocates nothing.</summary>
    public static Rejection? Parse(ReadOnlyMemory<byte> request, out TxnFields fields) => request.Span.StartsWith(WidePrefix)
        ? Parse(request[WidePrefix.Length..], WideLimit, out fields)
        : Parse(request, OperationLimit, out fields);

    /// <summary>Parses a client's message, which has no prefix, against the given operation limit.</summary>
    public static Rejection? Parse(ReadOnlyMemory<byte> message, int limit, out TxnFields fields)
    {
        fields = default;
        if (!TxnShape.TryRead(message, depthLeft: OperationLimit, limit, out var shape)) return Rejection.MalformedMessage;
        if (shape.HasInvalidPart || shape.Width > limit || shape.Nesting > OperationLimit)
            return FindRejection(new TxnBody(message), limit, OperationLimit) ?? throw new UnreachableException("The txn is valid.");
        fields = new(new TxnBody(message), shape);
        return null;
    }

    /// <summary>Whether the txn can write a key twice.</summary>
    public bool HasConflict() => CanConflict && TxnConflicts.Exist(Body, shape.Puts);

    // Check in the same order as etcd, so that a request with several problems gets the same error.
    private static Rejection? FindRejection(TxnBody txn, int limit, int nestedLeft)
    {
        var count = Math.Max(txn.Compares.Count(), Math.Max(txn.Success.Count(), txn.Failure.Count()));
        if (count > limit) return Rejection.TooManyOperations;
        foreach (var compare in txn.Compares)
            if (compare.Interval.Start.IsEmpty)
                return Rejection.NoKey;
        return FindRejection(txn.Success, limit - count, nestedLeft) ?? FindRejection(txn.Failure, limit - count, nestedLeft);
    }

    private static Rejection? FindRejection(RepeatedMessages<TxnOperation> branch, int limit, int nestedLeft)
    {
        // Even in a wide txn, the number of nested txns along each path has the usual limit.
        foreach (var operation in branch)
            if (operation.Kind == TxnOperationKind.Txn)
                nestedLeft--;
        if (nestedLeft < 0) return Rejection.TooManyOperations;

        foreach (var operation in branch)
        {
            var rejection = operation.Kind == TxnOperationKind.Txn
                ? FindRejection(operation.Nested, limit, nestedLeft)
                : operation.ReadTraits(out _);
            if (rejection is not null) return rejection;
        }

        return null;
    }
}
