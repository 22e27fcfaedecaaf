using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Scheduling;
using ActorQuorum.StateMachine.Appends;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Journals.Slicing;

/// <summary>
/// Sends the requests for one cluster of a journal. It turns the refusal of a wrong map into a <see cref="StaleRouteException"/>. If the
/// journal has a map, it also marks the reads, and adds the cluster's name to errors.
/// </summary>
/// <param name="name">The cluster's name.</param>
/// <param name="isMapped">Whether the journal has a map.</param>
/// <param name="connect">Returns the gateway. It is called again after it has thrown.</param>
/// <param name="onMisrouted">Learns the cluster's map, or throws if the cluster is the wrong one.</param>
internal sealed class PartGateway(string name, bool isMapped, Func<IStoreGateway> connect, Func<Task> onMisrouted) : IStoreGateway
{
    /// <summary>It goes before the fields of a request. In protobuf the last value wins, so a request can name a token instead.</summary>
    private static readonly byte[] s_mark = new RangeRequest { Revision = ShareGuard.MappedRevision }.ToByteArray();

    private IStoreGateway? _inner;

    public OutageGate? Outage { get; init; }

    /// <summary>Called when the cluster does not answer.</summary>
    public Action? Unanswered { get; init; }

    public ReplacementCheck? Replacement { get; init; }

    public ulong ClusterId => Inner.ClusterId;

    public ClusterStay? Stay => _inner?.Stay;

    private IStoreGateway Inner => _inner ??= connect();

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        SendAsync(command, consistency: null, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        SendAsync(isMapped ? AddMark(query) : query, consistency, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        Inner.WatchAsync(keys, fromRevision, cancellationToken);

    private static ReadOnlyMemory<byte> AddMark(ReadOnlyMemory<byte> query) => Command.TryDecode(query, out _, out var request)
        ? (byte[])[.. query.Span[..^request.Length], .. s_mark, .. request.Span]
        : query;

    private async Task<CommandResult> SendAsync(ReadOnlyMemory<byte> request, Consistency? consistency, CancellationToken cancellationToken)
    {
        if (consistency is not null) Outage?.ThrowIfClosed();
        CommandResult result;
        try
        {
            var sending = consistency is { } wanted
                ? Inner.QueryAsync(request, wanted, cancellationToken)
                : Inner.ProposeAsync(request, cancellationToken);
            result = await (consistency is not null && Outage is { } gate ? gate.WaitAsync(sending) : sending).AnyContext();
        }
        catch (QuorumException e) when (isMapped)
        {
            var named = new QuorumException(e.Error, AddName(e.Message), e) { Cause = e.Cause };
            Outage?.OnFailed(named);
            if (e.IsTemporary || e.Error == QuorumError.OutcomeUnknown) Unanswered?.Invoke();
            throw named;
        }

        if (result.IsSuccess && Replacement is { } check) await check.OnAnsweredAsync(isWrite: consistency is null).AnyContext();
        if (result.Error is not { } error) return result;
        if (error.Contains(ShareGuard.Misrouted.Error, StringComparison.Ordinal))
        {
            await onMisrouted().AnyContext();
            throw new StaleRouteException();
        }

        // The store recognizes a write that has taken effect by the start of its error.
        var keepsText = !isMapped || error.StartsWith(EtcdErrors.TookEffect, StringComparison.Ordinal);
        return keepsText ? result : result with { Error = AddName(error) };
    }

    private string AddName(string error) => $"cluster '{name}': {error}";
}
