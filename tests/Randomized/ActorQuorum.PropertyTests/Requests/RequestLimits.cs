using ActorQuorum.Commands;
using ActorQuorum.Core.Raft.Messages;
using ActorQuorum.Platform;
using ActorQuorum.Remoting.Messages;
using ActorQuorum.Requests;
using ActorQuorum.StateMachine;
using ActorQuorum.StateMachine.Auth.Stored;
using ActorQuorum.StateMachine.Leases;
using ActorQuorum.StateMachine.Operations;
using ActorQuorum.TestKit.Cluster;
using ActorQuorum.Tests.Actors.Routing;
using ActorQuorum.Tests.Models;
using ActorQuorum.Tests.Replicas;

namespace ActorQuorum.PropertyTests.Requests;

/// <summary>
/// Pending requests must stay within the limits on count, size and quota (backpressure), and none may be delayed or rejected while it fits.
/// </summary>
internal static class RequestLimits
{
    private const int QuotaBytes = 1_000_000;
    private const int OvershootBytes = 2000;

    private static readonly MemberId s_peer = new(2);
    private static readonly CommandResult s_success = new(0, null, 1, default);

    [PropertyTest("request-limits", seeds: 8)]
    public static void Pending_requests_stay_within_their_limits_and_none_waits_needlessly(ulong seed)
    {
        var random = new Random((int)seed);
        ApproachQuota(random);
        OverloadLeader(random);
        RenewAtFullLeader(random);
        SendLargeRequests(random);
        RetryInFullStore(random);
        CountOwnCommands(random);
    }

    private static Call Submit(RouterFixture fixture, ReadOnlyMemory<byte> command, RequestKind kind = RequestKind.Command)
    {
        var call = new Call(kind, command);
        fixture.Router.Accept(call.Request);
        return call;
    }

    private static void ApproachQuota(Random random)
    {
        var fixture = new RouterFixture(FeatureLevel.Initial, TestReplica.Options with { Log = new() { OvershootBytes = OvershootBytes } });
        var addRole = Command.Encode(CommandKind.Auth, new AuthChange { Kind = AuthChange.Types.Kind.AddRole, Role = "role" });
        for (var term = 1; term < 30; term++)
        {
            var (freeBytes, isCaughtUp) = (random.Next(-2 * OvershootBytes, 4 * OvershootBytes), !random.OneIn(4));
            fixture.Node.StorageStatus.State = fixture.Node.View.State with
            {
                QuotaBytes = QuotaBytes, SizeBytes = QuotaBytes - freeBytes, AppliedTerm = isCaughtUp ? term : term - 1,
            };
            fixture.Elect(random.OneIn(5) ? s_peer : fixture.Node.View.Self, term);

            // The entries of an earlier leader can need all that seems free.
            var roomBytes = isCaughtUp ? freeBytes : Math.Min(freeBytes, 0);
            Dictionary<long, long> growths = [];
            for (var step = 0; step < 30; step++)
            {
                var command = random.Pick(addRole, StringCommands.Delete("key"), StringCommands.Put("key", new('v', random.Next(4000))));
                var (growth, reserved) = (CommandGrowth.GetMaxBytes(command), growths.Values.Sum());
                var call = Submit(fixture, command);
                var isSent = fixture.Flush().Count > 0;
                var isRefused = fixture.IsLeading && command.Equals(addRole) && freeBytes < -OvershootBytes;
                var fits = growth == 0 || reserved == 0 || reserved <= roomBytes || reserved + growth <= roomBytes + OvershootBytes;
                Check.Equal(isRefused ? (object)QuorumError.NoSpace : null, call.Outcome);
                Check.Equal(!isRefused && (fits || !fixture.IsLeading), isSent);
                if (isSent) growths.Add(call.Request.Id, growth);
                fixture.Pending.Cancel(call.Request);

                // Other ids belong to entries of earlier terms, or to nothing.
                var id = growths.Count > 0 && random.OneIn(3) ? random.Pick([.. growths.Keys]) : call.Request.Id - random.Next(60);
                growths.Remove(id);
                if (random.OneIn(2)) fixture.Refuse(id);
                else fixture.End(new(id, WaitOutcome.Applied, 1, s_success));
            }
        }
    }

    private static void OverloadLeader(Random random)
    {
        var (count, sizeBytes) = (random.Next(2, 6), random.Next(500, 1500));
        var options = TestReplica.Options with { Limits = new() { PendingRequests = count, PendingSizeBytes = sizeBytes } };
        var fixture = new RouterFixture(FeatureLevel.Current, options);
        fixture.Elect(fixture.Node.View.Self);
        var members = fixture.Node.View.Members.Count;
        Queue<(long Id, Forward Forward)> open = [];
        for (var id = 1; id < 300; id++)
        {
            var put = StringCommands.Put("key", new('v', random.OneIn(5) ? 1000 : 1));
            var forward = new Forward(id, RequestKind.Command, put, TimeSpan.FromMinutes(1)) { CompletesLocally = random.OneIn(2) };
            fixture.Router.Accept(s_peer, forward);
            var hasRoom = open.Count < members * count && open.Sum(next => next.Forward.Payload.Length) < members * sizeBytes;
            if (hasRoom) open.Enqueue((Assert.Single(fixture.Take<Propose>()).RequestId, forward));
            else Check.Equal(QuorumError.Overloaded, Assert.Single(fixture.Take<ForwardReply>()).Error);

            while (random.OneIn(3) && open.TryDequeue(out var oldest))
            {
                var result = random.Pick(s_success, s_success with { Payload = new byte[1] }, Rejection.NoSuchLease.At(1));
                fixture.End(new(oldest.Id, WaitOutcome.Applied, id, result));
                var replies = fixture.Take<ForwardReply>();
                if (oldest.Forward.CompletesLocally && result == s_success)
                {
                    replies.ShouldBeEmpty();
                    continue;
                }
                Check.Equal(new(oldest.Forward.RequestId, result, null, null) { AppliedIndex = id }, Assert.Single(replies));
            }
        }
    }

    /// <summary>A leader that rejects other forwarded requests still accepts as many keep-alives.</summary>
    private static void RenewAtFullLeader(Random random)
    {
        var options = TestReplica.Options with { Limits = new() { PendingRequests = random.Next(2, 6) } };
        var fixture = new RouterFixture(FeatureLevel.Current, options);
        fixture.Elect(fixture.Node.View.Self);
        var limit = options.Limits.PendingRequests * fixture.Node.View.Members.Count;
        var id = 0;
        Fill(RequestKind.Command, StringCommands.Put("key", "value"));
        Fill(RequestKind.Lease, LeaseRequests.KeepAlive(1));

        void Fill(RequestKind kind, ReadOnlyMemory<byte> payload)
        {
            for (var sent = 0; sent <= limit; sent++)
            {
                fixture.Router.Accept(s_peer, new(++id, kind, payload, TimeSpan.FromMinutes(1)));
                Check.Equal(sent < limit ? null : QuorumError.Overloaded, fixture.Take<ForwardReply>().SingleOrDefault()?.Error);
            }
        }
    }

    /// <summary>The metrics count each write of this node's callers, also in a batch. Reads and forwarded writes do not count.</summary>
    private static void CountOwnCommands(Random random)
    {
        var fixture = new RouterFixture(random.Pick(FeatureLevel.Initial, FeatureLevel.Current));
        fixture.Elect(fixture.Node.View.Self);
        var open = 0;
        var failed = 0L;
        for (var id = 1; id < 200; id++)
        {
            var kind = random.Pick(RequestKind.Query, RequestKind.Command, RequestKind.Command);
            var payload = kind == RequestKind.Query ? StringCommands.Get("key") : StringCommands.Put("key", "value");
            var isOwn = !random.OneIn(4);
            if (isOwn) fixture.Router.Accept(new Call(kind, payload, timeoutSeconds: 1).Request);
            else fixture.Router.Accept(s_peer, new(id, kind, payload, TimeSpan.FromSeconds(1)));
            if (isOwn && kind == RequestKind.Command) open++;
            if (!random.OneIn(3)) continue;
            fixture.Flush();
            if (random.OneIn(3))
            {
                fixture.Tick(TimeSpan.FromSeconds(2));
                failed += open;
                open = 0;
            }

            Check.Equal((open, failed), (fixture.Pending.CommandCount, fixture.Pending.FailedCommandCount));
        }
    }

    private static void SendLargeRequests(Random random)
    {
        var heap = new HeapBudget(random.Next(1 << 20, 3 << 20));
        var fixture = new RouterFixture(FeatureLevel.Current, memory: new(200_000) { Heap = heap });
        fixture.Elect(s_peer);
        for (var round = 0; round < 15; round++)
        {
            List<Call> sent = [];
            foreach (var valueBytes in random.Few(8, () => random.Next(random.Pick(20_000, 50_000, 50_000, 400_000))))
            {
                var call = Submit(fixture, StringCommands.Put("key", new('v', valueBytes)));
                var size = call.Request.Payload.Length;
                var used = sent.Select(next => next.Request.Payload.Length).Where(bytes => bytes > MemoryBudget.SmallBytes).Sum();
                var fits = size <= MemoryBudget.SmallBytes || used == 0 || used + size <= heap.RequestWindowBytes;
                var isSent = fixture.Take<Forward>().Count > 0;
                Check.Equal(size > heap.LargestRequestBytes ? (object)QuorumError.TooLarge : null, call.Outcome);
                Check.Equal(fits && call.Outcome is null, isSent);
                if (isSent) sent.Add(call);
                else fixture.Pending.Cancel(call.Request);
            }

            fixture.Router.OnPeerLost(s_peer);
            fixture.Tick();
            Check.Equal(sent.Count, fixture.Take<Forward>().Count);
            ReceiveLargeResults(random, fixture, sent);
        }
    }

    private static void ReceiveLargeResults(Random random, RouterFixture fixture, List<Call> calls)
    {
        var freeBytes = fixture.Node.Memory.MaxBytes;
        List<object?> expected = [];
        foreach (var call in calls)
        {
            var size = random.Pick(0, MemoryBudget.SmallBytes, 50_000, 80_000);
            var cost = size > MemoryBudget.SmallBytes ? size : 0;
            expected.Add(cost <= freeBytes ? s_success.Revision : Rejection.ResponseLost.Error);
            if (cost <= freeBytes) freeBytes -= cost;
            var result = s_success with { Payload = new byte[size] };
            fixture.Router.OnReply(s_peer, new(call.Request.Id, result, null, null) { AppliedIndex = fixture.Applied + 1 });
        }

        fixture.Publish(fixture.Applied + 1);
        fixture.Flush();
        Check.Equal(expected, calls.Select(call => call.Outcome));
        Check.Equal(0, fixture.Node.Memory.ReservedBytes);
    }

    /// <summary>The retry of an applied write gets its result, if readers can see the write and the state is sound.</summary>
    private static void RetryInFullStore(Random random)
    {
        var fixture = new RouterFixture(FeatureLevel.Current) { Hold = new(QuorumError.NoSpace, "full", CanWait: false) };
        fixture.Elect(fixture.Node.View.Self);
        for (var index = 2; index < 60; index++)
        {
            var put = WriteEnvelope.AddNumber(StringCommands.Put("key", "value").Span, new(5, index, index, 1));
            var (result, isVisible) = (random.OneIn(4) ? null : fixture.Node.Store.Apply(index, put), !random.OneIn(4));
            if (isVisible) fixture.Publish(index);
            fixture.Node.ServiceStatus.HasDivergedState = random.OneIn(4);
            var call = new Call(RequestKind.Command, put);
            var forward = new Forward(index, RequestKind.Command, put, call.Request.Timeout) { CompletesLocally = random.OneIn(2) };
            if (random.OneIn(2)) fixture.Router.Accept(call.Request);
            else fixture.Router.Accept(s_peer, forward);
            fixture.Take<ForwardReply>().ForEach(call.Receive);
            var isKnown = result is not null && isVisible && !fixture.Node.View.IsDivergent;
            Check.Equal(isKnown ? (object)result!.Revision : QuorumError.NoSpace, call.Outcome);
        }

        // With room again, only what no caller may send is refused.
        fixture.Hold = null;
        Check.Equal(Rejection.UnknownCommand.Error, Submit(fixture, LeaseRequests.RecordTimes([new(random.Next(), 1)])).Outcome);
        Check.Equal(QuorumError.Refused, Submit(fixture, random.Few(9, () => byte.MaxValue), RequestKind.Change).Outcome);
        fixture.Flush().ShouldBeEmpty();
    }
}
