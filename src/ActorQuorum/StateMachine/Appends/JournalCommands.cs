using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>What the commands of a journal have in common.</summary>
internal static class JournalCommands
{
    private const int DataLoss = 15;

    public static bool Is(CommandKind kind) => kind is CommandKind.Append or CommandKind.DeleteEvents or CommandKind.TrimEvents;

    /// <summary>Returns the journal that a request reads and writes, or null if the request is malformed.</summary>
    public static PersistenceKeys? ReadKeys(CommandKind kind, ReadOnlyMemory<byte> request) => kind switch
    {
        CommandKind.Append => AppendBatch.Read(request)?.Keys,
        CommandKind.DeleteEvents => DeleteBatch.Read(request)?.Keys,
        _ => RecordTrim.Read(request)?.Keys,
    };

    /// <exception cref="ValueUnavailableException">The index is unchanged.</exception>
    public static WriteOutcome Apply(IKeyIndex index, CommandKind kind, ReadOnlyMemory<byte> request, long revision)
    {
        var before = index.HasFiles ? index.Freeze() : null;
        try
        {
            return kind == CommandKind.Append && AppendBatch.Read(request) is { } append ? new AppendRun(index, append, revision).Apply()
                : kind == CommandKind.DeleteEvents && DeleteBatch.Read(request) is { } delete ? delete.Apply(index, revision)
                : kind == CommandKind.TrimEvents && RecordTrim.Read(request) is { } trim ? trim.Apply(index, revision)
                : new(Refusal.MalformedMessage);
        }
        catch (InvalidDataException damage)
        {
            return new(new Refusal(DataLoss, $"actorquorum: {damage.Message}"));
        }
        catch (ValueUnavailableException) when (before is not null)
        {
            index.Revert(before);
            throw;
        }
    }
}
