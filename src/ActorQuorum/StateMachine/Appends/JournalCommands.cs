using ActorQuorum.Commands;
using ActorQuorum.Core;
using ActorQuorum.Durability.Values;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.StateMachine.Transactions;

namespace ActorQuorum.StateMachine.Appends;

/// <summary>The common parts of the commands of a journal.</summary>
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
        Invariant.Check(Is(kind), $"{kind} is not a command of a journal");
        var before = index.HasFiles ? index.Freeze() : null;
        try
        {
            var outcome = kind switch
            {
                CommandKind.Append => Append(index, request, revision),
                CommandKind.DeleteEvents => DeleteBatch.Read(request)?.Apply(index, revision),
                _ => RecordTrim.Read(request)?.Apply(index, revision),
            };
            return outcome ?? new(Refusal.MalformedMessage);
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

    private static WriteOutcome? Append(IKeyIndex index, ReadOnlyMemory<byte> request, long revision) =>
        AppendBatch.Read(request) is { } batch ? new AppendRun(index, batch, revision).Apply() : null;
}
