using ActorQuorum.Commands;
using ActorQuorum.JournalFormats;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.Journals.Writing;

/// <summary>Sends the journal's specialized commands.</summary>
internal static class CommandSender
{
    /// <summary>Returns the response's payload, or throws the cluster's error.</summary>
    public static async Task<ReadOnlyMemory<byte>> ExecuteAsync(
        this QuorumStore store, CommandKind kind, PackedWriter request, CancellationToken cancellationToken) =>
        QuorumStore.EnsureSuccess(await store.SendAsync(kind, request.Written, cancellationToken).AnyContext()).Payload;
}
