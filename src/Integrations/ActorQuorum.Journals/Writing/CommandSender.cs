using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Platform;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Journal;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Writing;

/// <summary>
/// Sends the journal's specialized commands, and detects a cluster of an older release that does not support them, so that the caller can
/// fall back.
/// </summary>
internal static class CommandSender
{
    public static QuorumException MultiClusterUnsupported(string cluster = "the cluster") => new(
        QuorumError.UpgradeNeeded,
        $"{cluster} is below feature level {FeatureLevel.JournalClusters}. Run version 0.10 or later on all its members");

    /// <summary>Returns the response, or null if the cluster does not support the command, in which case nothing has changed.</summary>
    public static async Task<ReadOnlyMemory<byte>?> TrySendAsync(
        this QuorumStore store, CommandKind kind, PackedWriter request, CancellationToken cancellationToken)
    {
        try
        {
            var result = await store.SendAsync(kind, request.Written, cancellationToken).AnyContext();
            if (result.Code == Rejection.UnknownCommand.Code) return null;

            // An older release rejects a newer form of a known command as malformed, which also means unsupported. The newer forms are an
            // append above the first feature level, and a change to a projection. Search the whole error text, because the cluster's name
            // can precede it.
            var isMalformed = EtcdErrors.Mentions(result.Error, ErrorCode.Malformed);
            if (isMalformed && kind == CommandKind.Append && AppendBatch.GetLevel(request.Written) > FeatureLevel.Appends) return null;
            if (isMalformed && kind == CommandKind.ChangeJournal && JournalChange.Read(request.Written.ToArray())?.IsForProjection == true)
                return null;
            return QuorumStore.EnsureSuccess(result).Payload;
        }
        catch (QuorumException e) when (e.Error == QuorumError.UpgradeNeeded)
        {
            return null;
        }
    }
}
