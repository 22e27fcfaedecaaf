using ActorQuorum.Commands;
using ActorQuorum.Durability.Values;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.History;
using ActorQuorum.StateMachine.Index;
using ActorQuorum.StateMachine.Operations;

namespace ActorQuorum.Duties.Alarms;

/// <summary>Stops Akka.Persistence before the store is full, so that a growing journal leaves room for leases and locks.</summary>
internal static class PersistenceQuota
{
    /// <summary>The share of each quota that live data may reach. Early compaction needs some room below its own 75 %.</summary>
    public const int SharePercent = 70;

    /// <summary>The share of the disk limit that live data may reach. It is above 80 %, so that members warn first.</summary>
    public const int DiskSharePercent = 90;

    /// <summary>Refuses a command that adds data to a journal. It is decoded only while space is short.</summary>
    public static Hold? Admit(ReadOnlyMemory<byte> command, PublishedState state, long diskLimitBytes, bool isDiskLow)
    {
        var index = state.View.Keys;
        var (liveBytes, limitBytes) = (index.Sizes.LatestBytes, state.QuotaBytes / 100 * SharePercent);
        var isWithinMemory = liveBytes < limitBytes || !state.CountsAllKeys;
        var setting = isWithinMemory ? "storage.disk-quota" : "storage.quota";
        if (isWithinMemory) (liveBytes, limitBytes) = (liveBytes + index.Sizes.LatestDiskBytes, state.DiskQuotaBytes / 100 * SharePercent);
        if (liveBytes < limitBytes)
        {
            // Keys count twice on a disk, as in PublishedState.FootprintBytes.
            (liveBytes, limitBytes) = (liveBytes + index.Sizes.LatestBytes, diskLimitBytes / 100 * DiskSharePercent);
            setting = "the room on the smallest disk";
        }

        if ((liveBytes < limitBytes && !isDiskLow) || !Grows(command, index)) return null;
        var reason = isDiskLow
            ? "the leader's disk has less than twice storage.reserve free, which is kept for leases and locks"
            : $"the store has {liveBytes} bytes of live data, and {setting} above {limitBytes} is kept for leases and locks";
        return new(QuorumError.NoSpace, reason, CanWait: false);
    }

    private static bool Grows(ReadOnlyMemory<byte> command, IKeyReader index) =>
        Command.TryDecode(command, out var kind, out var request) && kind switch
        {
            CommandKind.Append => true,
            _ when request.Span.IndexOf(Horizon.JournalRoot) < 0 => false,
            CommandKind.Put => PutGrows(request, index),
            CommandKind.Txn => TxnFields.Read(request, out var txn) is null && (Grows(txn.Success, index) || Grows(txn.Failure, index)),
            _ => false,
        };

    private static bool Grows(ReadOnlySpan<TxnOperation> operations, IKeyReader index)
    {
        foreach (ref readonly var operation in operations)
        {
            if (operation.Kind == TxnOperationKind.Put && PutGrows(operation.Request, index)) return true;
            if (operation.Nested is { } nested && (Grows(nested.Success, index) || Grows(nested.Failure, index))) return true;
        }

        return false;
    }

    /// <summary>A put that shortens a value passes, because the journal deletes part of an atomic write in this way.</summary>
    private static bool PutGrows(ReadOnlyMemory<byte> request, IKeyReader index) =>
        PutFields.Read(request, out var put) is null && put.Key.Span.StartsWith(Horizon.JournalRoot)
        && !(put.Value.Length < DiskReads.TryWithout((index, put.Key), Find)?.ValueLength);

    private static KeyVersion Find((IKeyReader Index, ReadOnlyMemory<byte> Key) search) =>
        search.Index.TryFind(search.Key.Span, out var found) ? found.Newest : null!;
}
