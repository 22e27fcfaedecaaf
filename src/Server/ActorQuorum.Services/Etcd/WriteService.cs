using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Server.Audit;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Calls;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Auth;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Etcd;

/// <summary>
/// The gRPC service for writes that etcd's API lacks: it opens write sessions (which deduplicate retries), executes the Akka.Persistence
/// journal's commands, and calls processors (user-defined command handlers that run on the leader).
/// </summary>
internal sealed class WriteService(IQuorumNode node, CallAccess access, ResponseMemory memory) : Wire.Writes.WritesBase
{
    public override async Task<OpenSessionResponse> OpenSession(OpenSessionRequest request, ServerCallContext context)
    {
        // Since is a log index that was committed before any write of the session, so a node that has just started catches up first.
        if (node.Status.FeatureLevel is >= FeatureLevel.Initial and < FeatureLevel.Previous)
            await node.QueryAsync(ReadProbe.Query, Consistency.Linearizable, context.CancellationToken);
        return new() { Since = node.Status.AppliedIndex };
    }

    public override Task<JournalResponse> Append(JournalRequest request, ServerCallContext context) =>
        WriteAsync(CommandKind.Append, request, context);

    public override Task<JournalResponse> DeleteEvents(JournalRequest request, ServerCallContext context) =>
        WriteAsync(CommandKind.DeleteEvents, request, context);

    public override Task<JournalResponse> MapJournal(JournalRequest request, ServerCallContext context) =>
        WriteAsync(CommandKind.MapJournal, request, context);

    public override Task<JournalResponse> PurgeJournal(JournalRequest request, ServerCallContext context) =>
        WriteAsync(CommandKind.PurgeJournal, request, context);

    public override Task<JournalResponse> NoteDelete(JournalRequest request, ServerCallContext context) =>
        WriteAsync(CommandKind.NoteDelete, request, context);

    public override Task<JournalResponse> ChangeJournal(JournalRequest request, ServerCallContext context) =>
        WriteAsync(CommandKind.ChangeJournal, request, context);

    private async Task<JournalResponse> WriteAsync(CommandKind kind, JournalRequest request, ServerCallContext context)
    {
        // A valid journal command says where the journal's keys are stored. Reject any other before it reaches the Raft log.
        if (JournalCommands.ReadKeyLayout(kind, request.Batch.Memory) is null) throw Rejection.MalformedMessage.ToException();
        if (kind == CommandKind.Append) CallAccess.ThrowIf(OutdatedPluginGuard.CheckAppend(request.Batch.Span));
        var command = Command.Encode(kind, request.Batch.Span, access.GetCaller(context));
        LogText.SaveInTrace(command, ClientCall.Of(context).Trace);
        var result = await node.ProposeForAsync(context, command);

        // The payload lists the parts of the batch that the journal has rejected.
        return new() { Refused = UnsafeByteOperations.UnsafeWrap(result.OrThrow().Payload) };
    }

    public override async Task<ProcessResponse> Process(ProcessRequest request, ServerCallContext context)
    {
        // Authorize here first, because the leader's error would reveal to an unauthorized caller which processors exist.
        var caller = access.GetCaller(context);
        CallAccess.ThrowIf(AccessRules.CheckRoot(access.State, caller));
        var command = Command.Encode(CommandKind.Process, request, caller);
        try
        {
            var payload = (await node.ProposeForAsync(context, command)).OrThrow().Payload;
            memory.Reserve(payload.Length, context, Rejection.ResponseLost);
            return new() { Result = UnsafeByteOperations.UnsafeWrap(payload) };
        }
        catch (QuorumException e) when (e.Error == QuorumError.UnknownProcessor)
        {
            throw ErrorTable.Failure(StatusCode.Unimplemented, e.Message);
        }
    }
}
