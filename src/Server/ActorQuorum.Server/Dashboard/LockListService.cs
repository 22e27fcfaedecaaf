using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Locks;
using ActorQuorum.Server.Auth;
using ActorQuorum.Server.Dashboard.Wire;
using ActorQuorum.Server.Errors;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.Server.Dashboard;

/// <summary>
/// Lists the locks and elections for the web page. The store has no table of locks, so this service looks for the keys of their queues
/// (see <see cref="LockWaiterKey"/>) among the keys of all leases. It makes many small reads, so it never delays other requests for long.
/// </summary>
internal sealed class LockListService(IQuorumNode node, CallAccess access) : Wire.Locks.LocksBase
{
    private const int MaxLocks = 100;
    private const int MaxClients = 20;
    private const int MaxValueBytes = 256;

    private static readonly Comparer<ByteString> s_byBytes =
        Comparer<ByteString>.Create((left, right) => left.Span.SequenceCompareTo(right.Span));

    public override async Task<ListLocksResponse> List(ListLocksRequest request, ServerCallContext context)
    {
        var caller = access.GetCaller(context);
        var queues = await FindQueuesAsync(request.Prefix, caller, context.CancellationToken);
        var response = new ListLocksResponse { Count = queues.Count };
        foreach (var (name, keys) in queues.Take(MaxLocks))
        {
            List<KeyValue> clients = [];
            foreach (var key in keys)
                if (await ReadClientAsync(key, caller, context.CancellationToken) is { } client) clients.Add(client);

            // The last client may have left since its key was found.
            if (clients.Count == 0) response.Count--;
            else response.Locks.Add(ToListedLock(name, clients));
        }

        return response;
    }

    private static ListedLock ToListedLock(ByteString name, List<KeyValue> clients) =>
        new() { Name = name, Count = clients.Count, Clients = { clients.OrderBy(client => client.CreateRevision).Take(MaxClients) } };

    /// <summary>Service discovery registers a replica as <c>services/NAME/LEASE</c>, which has the form of a waiter's key.</summary>
    private static bool IsServiceName(ReadOnlySpan<byte> name) => name.StartsWith("services/"u8) && name.Count((byte)'/') == 1;

    private static ByteString? FindLockName(ByteString key, long lease) =>
        key.Span.LastIndexOf((byte)'/') is > 0 and var end && LockWaiterKey.HasLeaseSuffix(key.Span, lease)
        && !IsServiceName(key.Span[..end])
            ? ByteString.CopyFrom(key.Span[..end])
            : null;

    /// <summary>Returns the keys of each lock's queue, by the lock's name.</summary>
    private async Task<SortedDictionary<ByteString, List<ByteString>>> FindQueuesAsync(
        ByteString prefix, Caller caller, CancellationToken cancellationToken)
    {
        SortedDictionary<ByteString, List<ByteString>> queues = new(s_byBytes);
        var leases = (await QueryAsync(LeaseRequests.All(caller), cancellationToken)).OrThrow();
        foreach (var lease in LeaseLeasesResponse.Parser.ParseFrom(leases.Payload.Span).Leases)
        {
            var result = await QueryAsync(LeaseRequests.Keys(lease.ID, caller), cancellationToken);
            if (result.Error == Rejection.NoSuchLease.Error) continue;
            foreach (var key in LeaseTimeToLiveResponse.Parser.ParseFrom(result.OrThrow().Payload.Span).Keys)
            {
                if (FindLockName(key, lease.ID) is not { } name || !name.Span.StartsWith(prefix.Span)) continue;
                if (!queues.TryGetValue(name, out var keys)) queues[name] = keys = [];
                keys.Add(key);
            }
        }

        return queues;
    }

    private async Task<KeyValue?> ReadClientAsync(ByteString key, Caller caller, CancellationToken cancellationToken)
    {
        var result = await QueryAsync(Command.Encode(CommandKind.Range, new RangeRequest { Key = key }, caller), cancellationToken);
        if (RangeResponse.Parser.ParseFrom(result.OrThrow().Payload.Span).Kvs is not [var client]) return null;
        if (client.Value.Length > MaxValueBytes) client.Value = ByteString.CopyFrom(client.Value.Span[..MaxValueBytes]);
        return client;
    }

    private Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        node.QueryAsync(query, Consistency.Serializable, cancellationToken);
}
