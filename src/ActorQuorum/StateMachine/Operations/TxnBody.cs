namespace ActorQuorum.StateMachine.Operations;

/// <summary>
/// A view of a well-formed etcd <c>TxnRequest</c>, which may be nested in another. It reads the comparisons and branches directly from the
/// encoded bytes.
/// </summary>
internal readonly struct TxnBody(ReadOnlyMemory<byte> message)
{
    public const int CompareField = 1;
    public const int SuccessField = 2;
    public const int FailureField = 3;

    public ReadOnlyMemory<byte> Message => message;

    public RepeatedMessages<CompareFields> Compares => new(message, CompareField);

    /// <summary>The branch that runs if all comparisons are true.</summary>
    public RepeatedMessages<TxnOperation> Success => new(message, SuccessField);

    /// <summary>The branch that runs otherwise.</summary>
    public RepeatedMessages<TxnOperation> Failure => new(message, FailureField);

    public RepeatedMessages<TxnOperation> Branch(bool isSuccess) => isSuccess ? Success : Failure;
}
