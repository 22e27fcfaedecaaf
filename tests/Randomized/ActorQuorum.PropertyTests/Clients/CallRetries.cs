using ActorQuorum.Client.Sessions;
using ActorQuorum.Commands;
using ActorQuorum.Etcd;
using ActorQuorum.Tests.Clients;
using ActorQuorum.Tests.Models;
using Google.Protobuf;
using Grpc.Core;

namespace ActorQuorum.PropertyTests.Clients;

/// <summary>
/// Each attempt of a call gets a random response. The client must retry while that is safe and can help, and must report an unknown outcome
/// only when a write may have taken effect.
/// </summary>
internal sealed class CallRetries(Random random, SessionFixture client, CallRules rules, bool hasLogin)
{
    private readonly int _randomReplies = random.Next(1, 6);
    private readonly bool _repeatsLastReply = random.OneIn(10);
    private readonly List<Reply> _replies = [];
    private bool _isInDoubt;
    private bool _hasNewToken;
    private bool _mustEnd;

    private enum Reply
    {
        Success,
        NotConnected,
        NoLeader,
        Reset,
        TimedOut,
        FromStranger,
        Refused,
        Overloaded,
        NoMethod,
        NeedsUpgrade,
        OldToken,
        TookEffect,
        SessionExpired,
    }

    private bool IsNumbered => rules.RetryMode == RetryMode.Deduplicated && client.Cluster.Since > 0;

    [PropertyTest("call-retries", seeds: 4)]
    public static void A_call_is_retried_exactly_while_that_is_safe_and_useful(ulong seed) => SessionFixture.Simulate(seed, async program =>
    {
        var random = program.Random;
        for (var round = 0; round < 150; round++)
        {
            var hasLogin = random.OneIn(2);
            using var client = new SessionFixture(random, random.Next(1, 4), hasLogin: hasLogin);
            if (random.OneIn(8)) client.Cluster.Since = random.Pick<long?>(0, null);
            if (random.OneIn(2)) await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
            var kind = random.OneIn(3) ? random.Pick(RetryMode.Idempotent, RetryMode.AfterNoEffect) : RetryMode.Deduplicated;
            var rules = SessionFixture.CreateRules(kind, seconds: 1.5);
            if (kind == RetryMode.Deduplicated && client.Cluster.Since > 0)
                rules = rules with { IsNewMethod = random.OneIn(2), IdempotencyKey = random.OneIn(4) ? [1] : null };
            await new CallRetries(random, client, rules, hasLogin).RunAsync();
        }
    });

    private async Task RunAsync()
    {
        client.Cluster.Script = async call => Serve(call);
        var end = await client.CallAsync(rules);
        var story = $"{rules.RetryMode}: {string.Join(' ', _replies.Take(8))} ends with {end}";
        var last = _replies[^1];
        Check.That(_mustEnd || (_repeatsLastReply && end.Seconds > 0.9), story);
        Check.Equal(end.Error is null, (last == Reply.Success), story);
        var isKnown = !_isInDoubt || (_mustEnd && last is Reply.Success or Reply.Refused or Reply.NeedsUpgrade);
        if (last != Reply.TookEffect) Check.Equal(end.Error is not { MayHaveEffect: true }, isKnown, story);
        if (_mustEnd && last == Reply.NoMethod) Check.Equal(rules.IsNewMethod, end.Error!.Code == ErrorCode.NeedsUpgrade);
        if (!IsNumbered) return;

        // The cluster can drop the results of the writes that have ended.
        client.Cluster.Script = null;
        await client.RequireServiceAsync(RetryMode.Deduplicated, 0.1);
        Check.Equal(client.Cluster.LastNumber!.Value.Number, client.Cluster.LastNumber.Value.Floor);
    }

    private Reply Pick(FakeCall call)
    {
        if (_replies.Count >= _randomReplies)
            return _repeatsLastReply && _replies[^1] != Reply.SessionExpired ? _replies[^1] : Reply.Success;
        var reply = random.OneIn(5) ? Reply.Reset : random.Pick(Enum.GetValues<Reply>());
        var isImpossible = reply is Reply.Refused or Reply.NeedsUpgrade
            ? client.Cluster.CountEffects(call.Request) > 0
            : reply is Reply.TookEffect or Reply.SessionExpired && !IsNumbered;
        return isImpossible ? Reply.NoLeader : reply;
    }

    private void Expect(Reply reply)
    {
        _replies.Add(reply);
        _hasNewToken = reply == Reply.OldToken && hasLogin && !_hasNewToken;
        _isInDoubt |= reply is Reply.Reset or Reply.TimedOut or Reply.FromStranger && rules.RetryMode != RetryMode.Idempotent;
        _mustEnd = reply switch
        {
            Reply.Success or Reply.Refused or Reply.TookEffect => true,
            Reply.NotConnected or Reply.NoLeader => false,
            Reply.Reset or Reply.TimedOut or Reply.FromStranger => _isInDoubt && !IsNumbered,
            Reply.SessionExpired => _isInDoubt,
            Reply.NeedsUpgrade when rules.IsNewMethod => true,
            _ => !_isInDoubt && !_hasNewToken,
        };
    }

    private ByteString Serve(FakeCall call)
    {
        Check.That(!_mustEnd, $"{rules.RetryMode}: another attempt follows {string.Join(' ', _replies)}");
        Check.That(_replies.Count < 100, "the attempts have no pauses", _replies);
        Check.Equal(rules.IdempotencyKey, call.Headers.GetValueBytes(WriteEnvelope.BinaryKeyHeader));
        var reply = Pick(call);
        Expect(reply);
        if (reply == Reply.SessionExpired) client.Cluster.Since++;
        if (reply == Reply.TookEffect || (reply is Reply.Reset or Reply.TimedOut && random.OneIn(2))) client.Cluster.Apply(call);
        return reply switch
        {
            Reply.Success or Reply.SessionExpired => client.Cluster.Apply(call),
            Reply.FromStranger => new FakeClusterState(client.Cluster.Id ^ (1ul << random.Next(64))).Answer,
            Reply.NotConnected => throw FakeServer.NotConnected(),
            Reply.NoLeader => throw FakeServer.NoLeader(),
            Reply.Reset => throw FakeServer.Reset(),
            Reply.NoMethod => throw FakeServer.NoMethod(),
            Reply.TimedOut => throw new RpcException(new(StatusCode.Unavailable, "etcdserver: request timed out")),
            Reply.Refused => throw new RpcException(new(StatusCode.NotFound, EtcdErrors.NoSuchLease)),
            Reply.Overloaded => throw new RpcException(new(StatusCode.ResourceExhausted, EtcdErrors.TooManyRequests)),
            Reply.NeedsUpgrade => throw new RpcException(new(StatusCode.FailedPrecondition, EtcdErrors.NeedsUpgrade)),
            Reply.OldToken => throw new RpcException(new(StatusCode.Unauthenticated, EtcdErrors.BadToken)),
            _ => throw new RpcException(new(StatusCode.Unavailable, EtcdErrors.TookEffect)),
        };
    }
}
