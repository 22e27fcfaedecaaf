using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.Stores;

namespace ActorQuorum.Tests.Locks;

public sealed class RenewedLeaseTests
{
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(10);
    private readonly ManualTime _time = new();
    private readonly Cluster _cluster = new();

    [Fact]
    public async Task A_lease_that_cannot_be_renewed_is_considered_lost_before_it_expires()
    {
        await using var lease = await GrantAsync(answerTime: TimeSpan.FromSeconds(1));
        using var lost = new CancellationTokenSource();
        await using var link = lease.CancelWhenLost(lost);
        _cluster.KeepAlive = () => throw new QuorumException(QuorumError.NoLeader, "nobody leads");

        _time.Advance(TimeSpan.FromSeconds(7.9));
        (lease.IsValid, lost.IsCancellationRequested).ShouldBe((true, false));
        _time.Advance(TimeSpan.FromSeconds(0.1));
        (lease.IsValid, lost.IsCancellationRequested).ShouldBe((false, true));
    }

    [Fact]
    public async Task A_renewal_is_measured_from_when_the_request_was_sent()
    {
        await using var lease = await GrantAsync();
        var answer = new TaskCompletionSource<CommandResult>();
        _cluster.KeepAlive = () => answer.Task;
        _time.Advance(s_timeToLive / 3);
        await Eventually.ShouldBeAsync(() => _cluster.KeepAlives == 1, "the lease is renewed");
        _time.Advance(TimeSpan.FromSeconds(3));
        answer.SetResult(_cluster.LeaseResult);
        await Eventually.ShouldBeAsync(() => _time.Waiting.Any(left => left > TimeSpan.FromSeconds(5)), "the answer extends the lease");

        // The lease is valid for 9 seconds after the keep-alive was sent, and 3 of them have already passed.
        _cluster.KeepAlive = () => throw new QuorumException(QuorumError.NoLeader, "nobody leads");
        _time.Advance(TimeSpan.FromSeconds(5.9));
        lease.IsValid.ShouldBeTrue();
        _time.Advance(TimeSpan.FromSeconds(0.2));
        lease.IsValid.ShouldBeFalse();
    }

    /// <summary>Frequent renewals show a waiting process that the holder is still alive.</summary>
    [Fact]
    public async Task A_long_lease_is_renewed_every_two_seconds()
    {
        await using var lease = await GrantAsync();
        _cluster.KeepAlive = () => Task.FromResult(_cluster.LeaseResult);
        for (var i = 1; i < 4; i++)
        {
            await Eventually.ShouldBeAsync(() => _time.Waiting.Contains(TimeSpan.FromSeconds(2)), "the next renewal is scheduled");
            _time.Advance(TimeSpan.FromSeconds(2));
            await Eventually.ShouldBeAsync(() => _cluster.KeepAlives == i, "the lease is renewed");
        }
    }

    [Fact]
    public async Task A_lost_lease_stays_lost_even_if_a_late_renewal_succeeds()
    {
        await using var lease = await GrantAsync();
        var renewed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _cluster.KeepAlive = () =>
        {
            _time.Pause(TimeSpan.FromSeconds(8));
            lease.IsValid.ShouldBeFalse();
            renewed.SetResult();
            return Task.FromResult(_cluster.LeaseResult);
        };
        _time.Advance(s_timeToLive / 3);
        await renewed.Task.InTime();
        lease.IsValid.ShouldBeFalse();
    }

    [Fact]
    public async Task A_late_renewal_leaves_the_lease_at_risk_until_that_is_reset()
    {
        await using var lease = await GrantAsync();
        var renewed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lease.Renewed += renewed.SetResult;
        _cluster.KeepAlive = () => Task.FromResult(_cluster.LeaseResult);
        _time.Advance(TimeSpan.FromSeconds(7));
        await renewed.Task.InTime();
        lease.WasAtRisk.ShouldBeTrue();

        lease.ResetRisk();

        (lease.WasAtRisk, lease.AtRisk.IsCancellationRequested).ShouldBe((false, false));
    }

    [Fact]
    public async Task A_lease_that_no_longer_exists_is_lost_immediately()
    {
        await using var lease = await GrantAsync();
        _cluster.KeepAlive = () => Task.FromResult(Rejection.NoSuchLease.At(1));
        _time.Advance(s_timeToLive / 3);
        await Eventually.ShouldBeAsync(() => !lease.IsValid, "the lease is lost");
    }

    [Fact]
    public async Task A_lease_whose_grant_took_too_long_is_refused()
    {
        var error = await Should.ThrowAsync<QuorumException>(() => GrantAsync(answerTime: s_timeToLive));
        error.Error.ShouldBe(QuorumError.TimedOut);
    }

    private Task<RenewedLease> GrantAsync(TimeSpan answerTime = default)
    {
        _cluster.BeforeAnswer = () => _time.Advance(answerTime);
        return RenewedLease.GrantAsync(new(_cluster), s_timeToLive, _time);
    }

    private sealed class Cluster : IStoreGateway
    {
        private int _keepAlives;

        public CommandResult LeaseResult { get; } = new(0, null, 1, LeaseResponses.Encode(1, (long)s_timeToLive.TotalSeconds));

        public int KeepAlives => Volatile.Read(ref _keepAlives);

        public Action BeforeAnswer { get; set; } = () => { };

        public Func<Task<CommandResult>> KeepAlive { get; set; } = () => throw new QuorumException(QuorumError.NoLeader, "nobody leads");

        public Task<CommandResult> ProposeAsync(StoreRequest command, CancellationToken cancellationToken)
        {
            BeforeAnswer();
            BeforeAnswer = () => { };
            return Task.FromResult(LeaseResult);
        }

        public Task<CommandResult> QueryAsync(StoreRequest query, Consistency consistency, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _keepAlives);
            return KeepAlive();
        }

        public IAsyncEnumerable<StoreChanges> WatchAsync(StoreWatchRequest watch, CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
