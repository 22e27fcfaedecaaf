using ActorQuorum.Platform;

namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// Summary statistics of an etcd transaction and its nested txns, such as its operation count and whether it writes.
/// <see cref="TxnFields"/> computes them in one pass over the encoded request, in constant memory, to validate and classify it. Each
/// operation and branch has a shape too, and the shape of a txn combines those of its two branches.
/// </summary>
internal struct TxnShape
{
    /// <summary>
    /// If more operations than this in one branch return keys, the txn counts as <see cref="HasVariableCost"/>, because the stored values
    /// can be large.
    /// </summary>
    private const int MaxUncountedValues = 2;

    /// <summary>
    /// The operation count that is checked against the limit, as in etcd: the size of the largest list (comparisons or either branch), plus
    /// the width of the widest nested txn.
    /// </summary>
    public int Width { get; private set; }

    /// <summary>
    /// The number of nested txns that counts against the limit: those in one branch, plus the highest <see cref="Nesting"/> among them.
    /// </summary>
    public int Nesting { get; private set; }

    /// <summary>The puts in all branches.</summary>
    public int Puts { get; private set; }

    /// <summary>The maximum number of puts that one execution can run.</summary>
    public int MaxPuts { get; private set; }

    /// <summary>The maximum number of puts and deletes that one execution can run.</summary>
    public int MaxWrites { get; private set; }

    /// <summary>Whether a comparison or an operation is invalid.</summary>
    public bool HasInvalidPart { get; private set; }

    /// <summary>
    /// Whether the txn must be linearizable. That is the case unless it has operations and all of them are serializable ranges. The same
    /// rule applies to each nested txn.
    /// </summary>
    public bool NeedsQuorum { get; private set; }

    /// <summary>Whether the cost depends on the stored data, unlike that of a compare-and-swap.</summary>
    public bool HasVariableCost { get; private set; }

    /// <summary>Returns false if the message is malformed. Parts beyond a limit are not parsed, because the txn will be rejected.</summary>
    public static bool TryRead(ReadOnlyMemory<byte> message, int depthLeft, int limit, out TxnShape shape)
    {
        shape = default;
        var compares = 0;
        Branch success = default;
        Branch failure = default;
        var reader = new WireReader(message.Span);
        while (reader.Next())
        {
            var isWellFormed = true;
            switch (reader.Tag)
            {
                case TxnBody.CompareField << 3 | (uint)WireType.Length:
                    var compare = reader.Bytes(message);
                    compares++;
                    isWellFormed = compares > limit || shape.TryAddCompare(compare);
                    break;
                case TxnBody.SuccessField << 3 | (uint)WireType.Length:
                    isWellFormed = success.TryAdd(reader.Bytes(message), depthLeft, limit);
                    break;
                case TxnBody.FailureField << 3 | (uint)WireType.Length:
                    isWellFormed = failure.TryAdd(reader.Bytes(message), depthLeft, limit);
                    break;
                default:
                    reader.Skip();
                    break;
            }

            if (!isWellFormed) return false;
        }

        shape.AddAlternative(success.Shape);
        shape.AddAlternative(failure.Shape);
        shape.Width += Math.Max(compares, Math.Max(success.Operations, failure.Operations));
        shape.NeedsQuorum |= success.Operations + failure.Operations == 0;
        return !reader.IsMalformed;
    }

    private static bool TryRead(in TxnOperation operation, int depthLeft, int limit, out TxnShape shape, out bool returnsKeys)
    {
        shape = default;
        returnsKeys = false;
        if (operation.Kind == TxnOperationKind.Txn)
        {
            var isWellFormed = depthLeft == 0 || TryRead(operation.Request, depthLeft - 1, limit, out shape);
            shape.HasVariableCost = true;
            return isWellFormed;
        }

        var rejection = operation.ReadTraits(out var traits);
        returnsKeys = traits.ReturnsKeys;
        shape.Puts = operation.Kind == TxnOperationKind.Put ? 1 : 0;
        shape.MaxPuts = shape.Puts;
        shape.MaxWrites = operation.Kind is TxnOperationKind.Put or TxnOperationKind.DeleteRange ? 1 : 0;
        shape.HasInvalidPart = rejection is not null;
        shape.NeedsQuorum = !traits.IsSerializable;
        shape.HasVariableCost = !traits.IsOnOneKey;
        return rejection != Rejection.MalformedMessage;
    }

    private bool TryAddCompare(ReadOnlyMemory<byte> message)
    {
        var rejection = CompareFields.Read(message, out var compare);
        HasInvalidPart |= rejection is not null;
        HasVariableCost |= !compare.Interval.IsSingle;
        return rejection != Rejection.MalformedMessage;
    }

    /// <summary>Adds a branch. Only one branch runs, so the maximums are not added up.</summary>
    private void AddAlternative(in TxnShape branch)
    {
        MaxPuts = Math.Max(MaxPuts, branch.MaxPuts);
        MaxWrites = Math.Max(MaxWrites, branch.MaxWrites);
        AddPart(branch);
    }

    /// <summary>Adds an operation of a branch. All of them run, so the maximums are added up.</summary>
    private void AddStep(in TxnShape operation)
    {
        MaxPuts += operation.MaxPuts;
        MaxWrites += operation.MaxWrites;
        AddPart(operation);
    }

    private void AddPart(in TxnShape part)
    {
        Width = Math.Max(Width, part.Width);
        Nesting = Math.Max(Nesting, part.Nesting);
        Puts += part.Puts;
        HasInvalidPart |= part.HasInvalidPart;
        NeedsQuorum |= part.NeedsQuorum;
        HasVariableCost |= part.HasVariableCost;
    }

    private struct Branch
    {
        private TxnShape _steps;
        private int _nestedTxns;
        private int _keyReturningOperations;

        public int Operations { get; private set; }

        public readonly TxnShape Shape => _steps with
        {
            Nesting = _steps.Nesting + _nestedTxns,
            HasVariableCost = _steps.HasVariableCost || _keyReturningOperations > MaxUncountedValues,
        };

        /// <summary>Adds a RequestOp. Only its last field counts, but all must be well-formed.</summary>
        public bool TryAdd(ReadOnlyMemory<byte> message, int depthLeft, int limit)
        {
            if (Operations > limit) return true;
            Operations++;
            TxnOperation operation = default;
            var shape = new TxnShape { HasInvalidPart = true };
            var returnsKeys = false;
            var reader = new WireReader(message.Span);
            while (reader.Next())
            {
                if (!operation.TryReadField(ref reader, message)) reader.Skip();
                else if (!TryRead(operation, depthLeft, limit, out shape, out returnsKeys)) return false;
            }

            _steps.AddStep(shape);
            if (operation.Kind == TxnOperationKind.Txn) _nestedTxns++;
            if (returnsKeys) _keyReturningOperations++;
            return !reader.IsMalformed;
        }
    }
}
