using ActorQuorum.Commands;
using ActorQuorum.Scheduling;
using ActorQuorum.Stores;

namespace ActorQuorum.TestKit.Cluster.Programs;

/// <summary>The store of a user's program. Like a client, it repeats a request that has had no effect.</summary>
internal sealed class UserGateway(IStoreGateway inner, UserProcess owner) : IStoreGateway
{
    private static readonly TimeSpan s_retryTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan s_pause = TimeSpan.FromMilliseconds(100);

    public long Term => inner.Term;

    public ulong ClusterId => inner.ClusterId;

    public QuorumException? Outage => inner.Outage;

    /// <summary>The test would await its own call forever, because time advances only when it says so.</summary>
    private IStoreGateway Checked => owner.IsCurrent
        ? inner
        : throw new InvalidOperationException($"only the program '{owner.Name}' can use this store: pass the call to its method Run");

    public Task<CommandResult> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken) =>
        RepeatAsync(() => Checked.ProposeAsync(command, cancellationToken), isRead: false, cancellationToken);

    public Task<CommandResult> QueryAsync(ReadOnlyMemory<byte> query, Consistency consistency, CancellationToken cancellationToken) =>
        RepeatAsync(() => Checked.QueryAsync(query, consistency, cancellationToken), isRead: true, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(KeyInterval keys, long fromRevision, CancellationToken cancellationToken) =>
        Checked.WatchAsync(keys, fromRevision, cancellationToken);

    public IAsyncEnumerable<StoreChanges> WatchAsync(
        KeyInterval keys, long fromRevision, WatchKind kind, CancellationToken cancellationToken) =>
        Checked.WatchAsync(keys, fromRevision, kind, cancellationToken);

    private async Task<CommandResult> RepeatAsync(Func<Task<CommandResult>> send, bool isRead, CancellationToken cancellationToken)
    {
        var time = owner.Process.Clock;
        var startedAt = time.GetTimestamp();
        while (true)
        {
            try
            {
                return await send().AnyContext();
            }
            catch (QuorumException e) when (CanRepeat(e.Error, isRead) && time.GetElapsedTime(startedAt) < s_retryTime)
            {
                await Task.Delay(s_pause, time, cancellationToken).AnyContext();
            }
        }
    }

    private static bool CanRepeat(QuorumError error, bool isRead) =>
        error is QuorumError.NoLeader or QuorumError.LeaderUnreachable || (isRead && error is QuorumError.TimedOut or QuorumError.Stopped);
}
