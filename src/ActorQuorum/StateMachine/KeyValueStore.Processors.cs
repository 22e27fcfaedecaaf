using System.Collections.Immutable;
using ActorQuorum.Commands;
using ActorQuorum.Platform;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Processors;

namespace ActorQuorum.StateMachine;

internal sealed partial class KeyValueStore
{
    private readonly ProcessorSet _processors;

    public ImmutableArray<string> Processors => _processors.Names;

    /// <summary>Returns an error for an invalid command, and names the processor that a command needs. Any thread can call this.</summary>
    /// <remarks>Only a member may send a batch of puts, because each put in it names its own caller.</remarks>
    public CommandResult? Validate(ReadOnlyMemory<byte> command, out string? processor, bool isFromMember = false)
    {
        processor = null;
        if (!Command.TryDecode(command, out var kind, out var request) || Commands.GetLevel(kind, request) == FeatureLevel.Unknown)
            return Refusal.UnknownCommand.At(0);

        // A program must not propose these commands. Only the node itself adds them to the log.
        if (kind is CommandKind.SkipRevisions or CommandKind.LeaseTimes or CommandKind.ForgetWrites or CommandKind.CompactJournals
            or CommandKind.CompactPast || (kind == CommandKind.PutBatch && !isFromMember))
            return Refusal.UnknownCommand.At(0);
        if (kind != CommandKind.Process) return null;
        if (ProcessFields.Read(request, out var fields) is { } refusal) return refusal.At(0);
        processor = fields.Name;
        return null;
    }

    private CommandResult Process(long index, ReadOnlyMemory<byte> request)
    {
        if (ProcessFields.Read(request, out var fields) is { } refusal) return refusal.At(_revision);
        var run = new ProcessorRun(_index, _revision, _processors);
        var executionRefusal = run.Execute(fields, index);
        if (run.HasChanged) AdvanceRevision();
        return executionRefusal?.At(_revision) ?? Answer(run.Result);
    }
}
