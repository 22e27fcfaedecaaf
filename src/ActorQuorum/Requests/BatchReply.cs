using System.Diagnostics;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Views;

namespace ActorQuorum.Requests;

/// <summary>
/// The reply target of a request that combines several clients' puts into one log entry. It splits the batch's result, and passes each
/// put's own result or the common error to that put's caller.
/// </summary>
internal sealed class BatchReply(Request[] puts) : IReplyTo
{
    private int _cancelled;

    public ReadOnlySpan<Request> Puts => puts;

    /// <summary>
    /// Combines puts into one request. Spare bytes (headroom) in front of the command let its sequence number be added later without a
    /// copy.
    /// </summary>
    public static Request CreateRequest(ReadOnlySpan<Request> puts)
    {
        var buffer = PutBatch.Encode(puts, static put => put.Payload, headroomBytes: WriteEnvelope.NumberBytes);
        var command = buffer.AsMemory(WriteEnvelope.NumberBytes);
        TimeSpan? shortestWait = null;
        foreach (var put in puts)
            if (shortestWait is null || put.MaxWait < shortestWait) shortestWait = put.MaxWait;
        var batch = new Request(puts[0].Kind, Consistency.Linearizable, command, puts[0].Timeout, new BatchReply([.. puts]))
        {
            OwnsHeadroom = true, MaxWait = shortestWait,
        };
        foreach (var put in puts) put.Batch = batch;
        return batch;
    }

    /// <summary>Counts a cancelled put, and returns whether all puts of the batch are now cancelled.</summary>
    public bool Cancel() => ++_cancelled == puts.Length;

    public void Respond(CommandResult result)
    {
        if (result.IsSuccess)
        {
            var results = PutResults.Decode(result, puts.Length);
            for (var i = 0; i < puts.Length; i++) puts[i].ReplyTo.Respond(results[i]);
        }
        else if (result.Error!.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal))
        {
            // The batch was applied, but its result is lost. The result of a batch without rejections is never lost, so some puts were
            // rejected, and it is unknown which.
            Fail(QuorumError.OutcomeUnknown, "the put's result was lost, and it may have been rejected; read the data before you retry");
        }
        else
        {
            foreach (var put in puts) put.ReplyTo.Respond(result);
        }
    }

    public void RespondFrom(KeyValueView view) => throw new UnreachableException("a batch of puts is not a query");

    public void Fail(QuorumError error, string message)
    {
        foreach (var put in puts) put.ReplyTo.Fail(error, message);
    }
}
