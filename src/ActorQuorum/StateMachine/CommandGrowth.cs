using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Processors;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.StateMachine;

/// <summary>
/// Computes an upper bound for the memory that a command adds to the store, which the leader uses for admission control. Deletes count as
/// zero, because they must be admitted even when the store is full.
/// </summary>
internal static class CommandGrowth
{
    /// <summary>The overhead of a new key with a lease, or of a lease.</summary>
    private const int ItemBytes = 250;

    /// <summary>The encoded size of the smallest put in a txn.</summary>
    private const int MinPutBytes = 7;

    /// <summary>A transaction up to this size is not parsed, and counts as if it consisted only of the smallest puts.</summary>
    private const int MaxUnparsedBytes = 1 << 10;

    public static long GetMaxBytes(ReadOnlyMemory<byte> command) => !Command.TryDecode(command, out var kind, out var request)
        ? 0
        : kind switch
        {
            CommandKind.Put or CommandKind.LeaseGrant => ItemBytes + request.Length,
            CommandKind.PutBatch => (new PutBatch(request).Count() * ItemBytes) + request.Length,
            CommandKind.Txn when request.Length <= MaxUnparsedBytes => (request.Length / MinPutBytes * ItemBytes) + request.Length,
            CommandKind.Txn when TxnFields.Parse(request, out var txn) is null && txn.MaxPuts > 0 =>
                ((long)txn.MaxPuts * ItemBytes) + request.Length,
            CommandKind.Append => (AppendBatch.Read(request)?.KeyCount * (ItemBytes + PersistenceKeys.MaxKeyBytes) ?? 0) + request.Length,
            CommandKind.Process => ProcessorTransaction.WriteLimitBytes + ((long)ProcessorTransaction.OperationLimit * ItemBytes),

            // Names are held as UTF-16.
            CommandKind.Auth when AddsAuthData(request) => ItemBytes + (2L * request.Length),
            _ => 0,
        };

    private static bool AddsAuthData(ReadOnlyMemory<byte> authChange) => AuthChange.Parser.ParseOrNull(authChange.Span)?.Kind
        is AuthChange.Types.Kind.AddUser or AuthChange.Types.Kind.AddRole
        or AuthChange.Types.Kind.GrantRole or AuthChange.Types.Kind.GrantPermission;
}
